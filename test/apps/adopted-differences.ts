// Compares what the engine reports of a container before and after its adoption.

import { isDeepStrictEqual } from 'node:util';
import { type Inspected, isUnset } from '../../src/importing/containers/inspected.ts';
import { servicePorts } from '../../src/model/network/published-ports.ts';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { engineName } from './engine-name.ts';

interface Adoption {
  readonly before: Inspected;
  readonly after: Inspected;
  readonly spec: ServiceSpec;
  /** Of the plan. */
  readonly reasons: readonly string[];
}

/** How the plan names a difference in each setting. */
const names: Readonly<Record<string, RegExp>> = {
  CpuPeriod: /cpu_period/,
  CpuQuota: /cpu_quota/,
  CpuShares: /cpu_shares/,
  CpusetCpus: /cpuset/,
  Devices: /permissions rwm/,
  DnsOptions: /dns_opt/,
  Domainname: /domainname/,
  'generated host name': /new host name/,
  HostsFile: /\/etc\/hosts/,
  // There, the id is the digest of a manifest, and the cluster writes its own.
  ...(engineName === 'docker-containerd' && { Image: /the cluster stores it/ }),
  IpcShared: /shareable IPC/,
  MacAddress: /MAC address/,
  MKNOD: /loses MKNOD/,
  LogConfig: /logging settings/,
  MemorySwap: /swap/,
  OomScoreAdj: /oom_score_adj/,
  PidsLimit: /pids_limit/,
  RestartPolicy: /restart/,
  Umask: /umask/,
  'network bridge': /default bridge/,
  'network podman': /default bridge/,
  'network closed': /internal networks/,
  'address shared': /address/,
};

/** The form in which a client has given the settings that are compared in another form. */
const form =
  /^(?:Attach\w+|Binds|Volumes|ExposedPorts|PortBindings|PublishAllPorts|ConsoleSize|Tmpfs|CreateCommand|Annotations|sdNotifyMode)$/;

const sorted = (all: Iterable<unknown>): readonly string[] =>
  [...new Set([...all].map((one) => JSON.stringify(one)))].toSorted();

const capabilitiesIn = (list: unknown): readonly string[] =>
  ((list ?? []) as readonly string[]).map((one) => one.replace('CAP_', ''));

function settingsOf({
  Id,
  Image,
  Path,
  Args,
  Config,
  HostConfig,
  Mounts,
  NetworkSettings,
}: Inspected): Record<string, unknown> {
  const networks = Object.entries(NetworkSettings.Networks ?? {}).filter(
    ([name]) => !name.startsWith('orion'),
  );
  const tmpfs = [
    ...Object.entries(HostConfig.Tmpfs ?? {}),
    ...(HostConfig.Mounts ?? []).flatMap(({ Type, Target, TmpfsOptions: { SizeBytes = 0, Mode = 0 } = {} }) =>
      Type === 'tmpfs' ? [[Target, `size=${SizeBytes},mode=${Mode.toString(8)}`]] : [],
    ),
  ];
  return {
    ...Config,
    ...HostConfig,
    Image,
    Entrypoint: undefined,
    Cmd: [Path, ...(Args ?? [])],
    Hostname: undefined,
    [Config.Hostname === Id.slice(0, 12) || Config.Hostname?.endsWith('-0')
      ? 'generated host name'
      : 'Hostname']: Config.Hostname,
    IpcMode: HostConfig.IpcMode?.replace('shareable', 'private'),
    IpcShared: HostConfig.IpcMode === 'shareable',
    CapAdd: capabilitiesIn(HostConfig['CapAdd']),
    CapDrop: capabilitiesIn(HostConfig['CapDrop']).filter((one) => one !== 'MKNOD'),
    MKNOD: capabilitiesIn(HostConfig['CapDrop']).includes('MKNOD'),
    Env: Config.Env?.filter((one) => !/^(?:ORION_|HOSTNAME=)/.test(one)).toSorted(),
    Labels: Object.entries(Config.Labels ?? {}).filter(([key]) => !/^orion\.|watchtower|ouroboros/.test(key)),
    ExtraHosts: (HostConfig['ExtraHosts'] as string[] | null)?.filter((one) => !one.includes(':247.')),
    // On an internal network, Docker would still ask the servers of the node.
    Dns: (HostConfig['Dns'] as string[] | null)?.filter((one) => one !== '127.0.0.1'),
    NetworkMode: ['host', 'none'].find((mode) => mode === HostConfig.NetworkMode),
    Mounts: sorted(
      (Mounts ?? []).flatMap(({ Type, Destination, RW, Propagation }) =>
        Type === 'tmpfs' || Destination === '/.orion-gate'
          ? []
          : [[Destination, RW, Propagation || 'rprivate']],
      ),
    ),
    tmpfs,
    ...Object.fromEntries(
      networks.flatMap(([name, { IPAMConfig }]) => [
        [`network ${name}`, true],
        [`address ${name}`, IPAMConfig?.IPv4Address],
      ]),
    ),
  };
}

const withoutWildcard = (address = ''): string => address.replace(/^(?:0\.0\.0\.0|::)$/, '');

/** The agent does these in place of the engine, so the service has them. Each is a pair of before and after. */
function dutiesOf({ before, after, spec }: Adoption): Record<string, readonly [unknown, unknown]> {
  const { Config, HostConfig, NetworkSettings } = before;
  const published = Object.entries(NetworkSettings.Ports ?? {}).flatMap(([port, all]) =>
    (all ?? []).map(({ HostIp, HostPort }) => [withoutWildcard(HostIp), HostPort, port].join()),
  );
  const served = servicePorts(spec).flatMap(({ address, publish, target, protocol }) =>
    publish === undefined ? [] : [withoutWildcard(address), publish, `${target}/${protocol}`].join(),
  );
  const { Test, Interval = 0, Timeout = 0 } = Config.Healthcheck ?? {};
  const ready = spec.health?.ready;
  const { Name, MaximumRetryCount } = HostConfig.RestartPolicy;
  const limits = new Set(HostConfig.Ulimits?.map((one) => one.Name));
  return {
    ports: [sorted(published), sorted(served)],
    Healthcheck: [
      Test && [Test[1], Interval / 1e9, Timeout / 1e9],
      ready && 'command' in ready && [ready.command?.[2], ready.everySeconds, ready.timeoutSeconds],
    ],
    RestartPolicy: [
      MaximumRetryCount > 0 ? 'limited' : Name.replace('unless-stopped', 'always'),
      spec.restart,
    ],
    StopSignal: [String(Config.StopSignal ?? 15).replace(/^15$/, 'SIGTERM'), spec.stop.signal ?? 'SIGTERM'],
    StopTimeout: [Config.StopTimeout, spec.stop.graceSeconds],
    MemoryReservation: [HostConfig['MemoryReservation'], spec.resources.memory],
    // The agent adds its own.
    Ulimits: [
      sorted(HostConfig.Ulimits ?? []),
      sorted(after.HostConfig.Ulimits?.filter((one) => limits.has(one.Name)) ?? []),
    ],
    LogConfig: [
      [HostConfig.LogConfig?.Type.replace('k8s', 'json'), HostConfig.LogConfig?.Config ?? {}],
      ['json-file', {}],
    ],
  };
}

export function unnamedDifferences(adoption: Adoption): readonly string[] {
  const [before, after] = [settingsOf(adoption.before), settingsOf(adoption.after)];
  const pairs = {
    ...Object.fromEntries(
      Object.keys({ ...before, ...after }).map((key) => [key, [before[key], after[key]] as const]),
    ),
    ...dutiesOf(adoption),
  };
  return Object.entries(pairs)
    .filter(([key, [a, b]]) => !form.test(key) && !isDeepStrictEqual(a, b) && !(isUnset(a) && isUnset(b)))
    .filter(([key]) => !adoption.reasons.some((reason) => names[key]?.test(reason)))
    .map(([key, [a, b]]) => `${key}: ${JSON.stringify(a)} -> ${JSON.stringify(b)}`);
}
