// The settings of a container as keys of a Compose service, except its mounts and networks.
//
// S1. Each setting that the engine reports is written, or has its default, or is named by `unknownSettingsOf`.

import { folded, spanText } from '../../model/network/port-ranges.ts';
import { entrypointOf, portsOf, variablesIn, variablesOf } from './facts.ts';
import { type Container, type Host, isSame, isUnset, type RestartPolicy, restarts } from './inspected.ts';

export type Keys = Readonly<Record<string, unknown>>;

/** The settings that Compose takes as they are, each with its key. */
const plainOfConfig = {
  User: 'user',
  WorkingDir: 'working_dir',
  StopSignal: 'stop_signal',
  Hostname: 'hostname',
  Domainname: 'domainname',
  MacAddress: 'mac_address',
  Tty: 'tty',
  OpenStdin: 'stdin_open',
};
const plainOfHost = {
  CapAdd: 'cap_add',
  CapDrop: 'cap_drop',
  CgroupParent: 'cgroup_parent',
  CgroupnsMode: 'cgroup',
  CpuPeriod: 'cpu_period',
  CpuQuota: 'cpu_quota',
  CpuShares: 'cpu_shares',
  CpusetCpus: 'cpuset',
  DeviceCgroupRules: 'device_cgroup_rules',
  Dns: 'dns',
  DnsOptions: 'dns_opt',
  DnsSearch: 'dns_search',
  ExtraHosts: 'extra_hosts',
  GroupAdd: 'group_add',
  Init: 'init',
  Memory: 'mem_limit',
  MemoryReservation: 'mem_reservation',
  MemorySwap: 'memswap_limit',
  MemorySwappiness: 'mem_swappiness',
  OomKillDisable: 'oom_kill_disable',
  OomScoreAdj: 'oom_score_adj',
  PidsLimit: 'pids_limit',
  Privileged: 'privileged',
  ReadonlyRootfs: 'read_only',
  Runtime: 'runtime',
  ShmSize: 'shm_size',
  StorageOpt: 'storage_opt',
  Sysctls: 'sysctls',
  UTSMode: 'uts',
  UsernsMode: 'userns_mode',
};

/** Those that other code of this directory writes. */
const translated = `Image Env Entrypoint Cmd Labels ExposedPorts Volumes Healthcheck StopTimeout Binds Mounts Tmpfs VolumesFrom
  VolumeDriver NetworkMode PidMode IpcMode PortBindings PublishAllPorts RestartPolicy SecurityOpt MaskedPaths ReadonlyPaths NanoCpus
  Annotations LogConfig Ulimits Devices DeviceRequests AutoRemove`;
/** Those that concern only the client that created the container, or builds. */
const irrelevant = `AttachStdin AttachStdout AttachStderr StdinOnce ConsoleSize ContainerIDFile ArgsEscaped OnBuild Shell`;

const known = new Set([
  ...Object.keys({ ...plainOfConfig, ...plainOfHost }),
  ...`${translated} ${irrelevant}`.split(/\s+/),
]);

/** Docker sets ReadOnlyNonRecursive itself for clients of an API before 1.44. The volume itself has the last two. */
const knownOfMounts =
  'Propagation CreateMountpoint ReadOnlyNonRecursive SizeBytes Mode NoCopy Subpath DriverConfig Labels'.split(
    ' ',
  );

/** S1. By their names in `docker inspect`. */
export function unknownSettingsOf({ Config, HostConfig }: Container): readonly string[] {
  const ofMounts = (HostConfig.Mounts ?? []).flatMap(({ BindOptions, TmpfsOptions, VolumeOptions }) =>
    Object.entries({ ...BindOptions, ...TmpfsOptions, ...VolumeOptions }).filter(
      ([name]) => !knownOfMounts.includes(name),
    ),
  );
  return [...Object.entries(Config), ...Object.entries(HostConfig), ...ofMounts]
    .filter(([name, value]) => !known.has(name) && !isUnset(value) && value !== 'default')
    .map(([name]) => name);
}

/** The values that a container has without being given any. */
function defaultsOf(container: Container, { info, isPodman }: Host): Record<string, readonly unknown[]> {
  const { Id, Config, HostConfig, image } = container;
  const isJoined = HostConfig.NetworkMode.startsWith('container:');
  const hasNameOfHost = [HostConfig.NetworkMode, HostConfig['UTSMode']].includes('host');
  return {
    User: [image?.Config?.User],
    WorkingDir: [image?.Config?.WorkingDir || '/'],
    StopSignal: image?.Config?.StopSignal ? [image.Config.StopSignal] : ['SIGTERM', '15'],
    Hostname: [Id.slice(0, 12), isJoined && Config.Hostname, hasNameOfHost && info.Name],
    CgroupnsMode: [info.CgroupVersion === '2' ? 'private' : 'host'],
    MemorySwap: [2 * (HostConfig.Memory ?? 0)],
    MemorySwappiness: [-1],
    PidsLimit: [-1, isPodman && 2_048],
    Runtime: [info.DefaultRuntime, 'oci'],
    ShmSize: [isPodman ? 65_536_000 : 64 * 2 ** 20],
    UTSMode: ['private'],
  };
}

/** Without the defaults of its image and its engine. Empty values are still to be removed. */
export function settingsOf(container: Container, host: Host): Keys {
  const { Config, HostConfig } = container;
  const defaults = defaultsOf(container, host);
  const plain = (from: Keys, keys: Readonly<Record<string, string>>): Keys =>
    Object.fromEntries(
      Object.entries(keys)
        .filter(([name]) => Boolean(from[name]) && defaults[name]?.includes(from[name]) !== true)
        .map(([name, key]) => [key, from[name]]),
    );
  const { StopTimeout: grace = null } = Config;
  return {
    ...commandOf(container, host),
    restart: restartTextOf(HostConfig.RestartPolicy),
    environment: ownOf(variablesOf(container, host), variablesIn(container.image?.Config)),
    'x-orion': container.secretVariables?.length ? { secretVariables: container.secretVariables } : undefined,
    labels: labelsOf(container),
    annotations: annotationsOf(container),
    ...portKeysOf(container, host),
    healthcheck: healthOf(container),
    // A negative timeout never ends.
    stop_grace_period: grace === null || grace === 10 ? undefined : grace < 0 ? '24h' : `${grace}s`,
    ...plain(Config, plainOfConfig),
    ...plain(HostConfig, plainOfHost),
    ...resourcesOf(container),
    security_opt: [
      ...(HostConfig.SecurityOpt ?? []),
      ...(HostConfig.MaskedPaths?.length === 0 && !host.isPodman ? ['systempaths=unconfined'] : []),
    ],
    logging: loggingOf(container, host),
  };
}

/** As Compose and `docker run` write it. */
export const restartTextOf = (policy: RestartPolicy): string | undefined =>
  restarts(policy) ? [policy.Name, policy.MaximumRetryCount || []].flat().join(':') : undefined;

const ownOf = (all: Iterable<readonly [string, unknown]>, ofImage: ReadonlyMap<string, unknown>): Keys =>
  Object.fromEntries(
    [...all].filter(([name, value]) => ofImage.get(name) !== value).toSorted(([a], [b]) => (a < b ? -1 : 1)),
  );

/** An entrypoint discards the command of the image. */
function commandOf(container: Container, host: Host): Keys {
  const [entrypoint, command] = [entrypointOf(container, host), container.Config.Cmd ?? []];
  const { Entrypoint, Cmd } = container.image?.Config ?? {};
  const isKept = isSame(entrypoint, Entrypoint ?? []);
  if (isKept && isSame(command, Cmd ?? [])) return {};
  return isKept && command.length > 0 ? { command } : { entrypoint, command };
}

/** Whether Compose, Podman or Docker Desktop sets this label. */
export const isOfTool = (label: string): boolean =>
  /^(?:com\.docker\.compose\.|io\.podman\.|desktop\.docker\.io\/|PODMAN_SYSTEMD_UNIT$)/.test(label);

const labelsOf = ({ Config, image }: Container): Keys =>
  ownOf(
    Object.entries(Config.Labels ?? {}).filter(([name]) => !isOfTool(name)),
    new Map(Object.entries(image?.Config?.Labels ?? {})),
  );

/** Podman 5 repeats other settings in these annotations. */
const ofPodman =
  /^(?:io\.podman\.annotations\.|io\.container\.manager$|org\.opencontainers\.image\.stopSignal$|org\.systemd\.property\.(?:KillSignal|TimeoutStopUSec)$)/;

const annotationsOf = ({ HostConfig }: Container): Keys =>
  Object.fromEntries(
    Object.entries(HostConfig['Annotations'] ?? {}).filter(([name]) => !ofPodman.test(name)),
  );

/** The engine lists each port of a range. */
function portKeysOf(container: Container, host: Host): Keys {
  const bindings = portsOf(container, host);
  const listed = new Set([
    ...Object.keys(container.image?.Config?.ExposedPorts ?? {}),
    ...bindings.map(({ port }) => port),
  ]);
  const exposed = Object.keys(container.Config.ExposedPorts ?? {}).filter((one) => !listed.has(one));
  const ports = folded(
    bindings.map(({ address, published, port }) => Object.assign(partsOf(port), { address, published })),
    // A binding without a fixed number is of a kind of its own.
    ({ address, published, port, suffix }) =>
      `${address} ${suffix} ${Number(published) > 0 ? Number(published) - port : `any ${port}`}`,
  );
  return {
    ports: ports.map(({ address, published, port, count, suffix }) =>
      [
        address.includes(':') ? `[${address}]` : address,
        count === undefined ? published : spanText({ port: Number(published), count }),
        spanText({ port, count }) + suffix.replace('/tcp', ''),
      ]
        .join(':')
        .replace(/^:+/, ''),
    ),
    expose: folded(exposed.map(partsOf), ({ suffix }) => suffix).map((one) => spanText(one) + one.suffix),
  };
}

/** Of `80/tcp`. */
const partsOf = (text: string): { readonly port: number; readonly suffix: string } => ({
  port: Number.parseInt(text, 10),
  suffix: text.replace(/^\d+/, ''),
});

const durationOf = (ns = 0): string | undefined =>
  ns === 0 ? undefined : ns % 1e9 === 0 ? `${ns / 1e9}s` : `${ns / 1e6}ms`;

function healthOf({ Config: { Healthcheck: check }, image }: Container): Keys | undefined {
  if (!check || isSame(check, image?.Config?.Healthcheck)) return undefined;
  return {
    test: check.Test ?? undefined,
    interval: durationOf(check.Interval),
    timeout: durationOf(check.Timeout),
    start_period: durationOf(check.StartPeriod),
    start_interval: durationOf(check.StartInterval),
    retries: check.Retries || undefined,
  };
}

function resourcesOf({ HostConfig: { NanoCpus, Ulimits, Devices, DeviceRequests } }: Container): Keys {
  const requests = DeviceRequests ?? [];
  return {
    cpus: NanoCpus ? NanoCpus / 1e9 : undefined,
    ulimits: Object.fromEntries(
      (Ulimits ?? []).map(({ Name, Soft, Hard }) => [
        Name.replace(/^RLIMIT_/, '').toLowerCase(),
        { soft: Soft, hard: Hard },
      ]),
    ),
    devices: [
      ...(Devices ?? []).map(
        (one) => `${one.PathOnHost}:${one.PathInContainer}:${one.CgroupPermissions || 'rwm'}`,
      ),
      ...requests.flatMap(({ Driver, DeviceIDs }) => (Driver === 'cdi' ? (DeviceIDs ?? []) : [])),
    ],
    gpus: requests
      .filter(({ Driver }) => Driver !== 'cdi')
      .map(({ Driver, Count, DeviceIDs, Capabilities, Options }) => ({
        driver: Driver || undefined,
        count: Count < 0 ? 'all' : Count || undefined,
        device_ids: DeviceIDs ?? undefined,
        capabilities: Capabilities?.flat(),
        options: isUnset(Options) ? undefined : Options,
      })),
  };
}

function loggingOf(
  { HostConfig: { LogConfig: log } }: Container,
  { info, isPodman }: Host,
): Keys | undefined {
  const isDefault = isUnset(log?.Config) && (isPodman || log?.Type === info.LoggingDriver);
  return log === undefined || isDefault ? undefined : { driver: log.Type, options: log.Config ?? undefined };
}
