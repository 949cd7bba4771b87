// Completes what Podman's Docker API reports of a container, from Podman's own report and from the specification that it has given
// to the OCI runtime. Only that has the kernel parameters and the values of secrets.
//
// P1. Each value in these two is also in the Docker report, or is added to it, or has its default, or is named in `hidden`.

import { isUtf8 } from 'node:buffer';
import { readFileSync, statSync } from 'node:fs';
import { variablesIn } from '../../../../importing/containers/facts.ts';
import { type Container, isUnset } from '../../../../importing/containers/inspected.ts';
import { messageOf } from '../../../../lib/errors.ts';
import { limits } from '../../../../lib/limits.ts';
import type { Engine } from '../../../../platform/engine/engine.ts';

type Fields = Readonly<Record<string, unknown>>;

interface Report {
  readonly OCIConfigPath?: string;
  readonly Config: Fields & { readonly CreateCommand?: readonly string[] };
  readonly HostConfig: Fields;
  readonly Mounts: readonly {
    readonly Type: string;
    readonly Destination: string;
    readonly Options?: readonly string[];
    readonly SubPath?: string;
  }[];
}

interface Specification {
  readonly process: Fields & { readonly env?: readonly string[] };
  readonly mounts: readonly SpecifiedMount[];
  readonly linux: Fields & {
    readonly sysctl?: Readonly<Record<string, string>>;
    readonly devices?: readonly DeviceRule[];
    readonly resources?: { readonly devices?: readonly DeviceRule[] };
  };
}

interface DeviceRule {
  readonly allow?: boolean;
  readonly type?: string;
  readonly major?: number;
  readonly minor?: number;
  readonly access?: string;
}

interface SpecifiedMount {
  readonly destination: string;
  readonly type: string;
  readonly source: string;
}

const namesIn = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/));

/** The Docker report has these in another form, or they concern only Podman itself. */
const reportedOtherwise =
  namesIn(`Annotations CreateCommand Secrets CgroupManager CgroupMode Passwd sdNotifyMode sdNotifySocket
  HealthLogDestination HealthcheckMaxLogCount HealthcheckMaxLogSize ExposedPorts AutoRemoveImage SystemdMode`);
const specified =
  namesIn(`ociVersion process root hostname mounts annotations linux terminal consoleSize user args env cwd
  capabilities rlimits noNewPrivileges apparmorProfile oomScoreAdj selinuxLabel sysctl resources cgroupsPath namespaces devices
  seccomp rootfsPropagation maskedPaths readonlyPaths mountLabel`);
/** The Docker API gives the umask 0000, and no entries of the machine's /etc/hosts. */
const defaults: Readonly<Record<string, readonly unknown[]>> = {
  Umask: ['0022', '0000'],
  HostsFile: ['none'],
  HealthcheckOnFailureAction: ['none'],
  Cgroups: ['default', 'split'],
};
const plainOption = /^(?:r?bind|nosuid|nodev|exec|(?:no)?copy|r[ow]|[zZU]|r?(?:private|shared|slave))$/;
const usualMount =
  /^\/(?:proc|sys(?:\/.*)?|dev(?:\/(?:pts|mqueue|shm|init))?|etc\/(?:hosts|hostname|resolv\.conf|passwd|group)|run\/(?:secrets|notify|podman-init|\.containerenv))$/;
/** Distributions set this one for all containers, also for those of orion. */
const usualSysctl = 'net.ipv4.ping_group_range=0 0';

/** Throws EngineError or EngineGone. */
export async function completed(engine: Engine, container: Container): Promise<Container> {
  const report = await engine.ask<Report>({ path: `/v4.0.0/libpod/containers/${container.Id}/json` });
  try {
    if (report.OCIConfigPath === undefined) throw new Error('it has never started');
    const specification = JSON.parse(readFileSync(report.OCIConfigPath, 'utf8')) as Specification;
    return merged(container, report, specification);
  } catch (error) {
    return { ...container, hidden: [`settings that this user cannot read (${messageOf(error)})`] };
  }
}

function merged(container: Container, report: Report, specification: Specification): Container {
  const { Config, HostConfig } = container;
  const { process: program, linux } = specification;
  const known = new Set([
    ...report.Mounts.map(({ Destination }) => Destination),
    ...(HostConfig.Devices ?? []).map(({ PathInContainer }) => PathInContainer),
    ...Object.keys(HostConfig.Tmpfs ?? {}),
  ]);
  const others = specification.mounts.filter(
    ({ destination, type }) =>
      type === 'overlay' || (!known.has(destination) && !usualMount.test(destination)),
  );
  const secrets = others.map((mount) => [mount.destination, secretAt(mount)] as const);
  const tmpfs = others.filter(({ type }) => type === 'tmpfs').map(({ destination }) => [destination, '']);
  const sysctls = Object.entries(linux.sysctl ?? {}).filter((pair) => pair.join('=') !== usualSysctl);
  const subpaths = report.Mounts.filter(({ SubPath }) => SubPath).map(
    ({ Type, Destination, SubPath = '' }) => ({
      Type,
      Target: Destination,
      VolumeOptions: { Subpath: SubPath.replace(/^\/+/, '') },
    }),
  );
  return {
    ...container,
    Config: { ...Config, Env: program.env ?? [] },
    HostConfig: {
      ...HostConfig,
      Sysctls: Object.fromEntries(sysctls),
      DeviceCgroupRules: HostConfig['Privileged'] === true ? [] : deviceRulesOf(specification),
      Tmpfs: { ...HostConfig.Tmpfs, ...Object.fromEntries(tmpfs) },
      Mounts: [...subpaths, ...(HostConfig.Mounts ?? [])],
    },
    givenFiles: Object.fromEntries(
      secrets.flatMap(([path, text]) => (text === undefined ? [] : [[path, text]])),
    ),
    secretVariables: secretVariablesOf(container, report, specification),
    hidden: [
      ...hiddenSettingsOf(container, report, specification).map((name) => `the setting ${name}`),
      ...others
        .filter((mount) => mount.type !== 'tmpfs' && secretAt(mount) === undefined)
        .map(({ destination }) => `a mount of Podman at ${destination}`),
    ],
  };
}

const numberOf = (number = -1): string => (number < 0 ? '*' : String(number));

const kindOf = ({ type = 'a', major, minor }: DeviceRule): string =>
  `${type} ${numberOf(major)}:${numberOf(minor)}`;

/** Each of its devices has a rule, too. */
function deviceRulesOf({ linux: { devices = [], resources } }: Specification): readonly string[] {
  return (resources?.devices ?? [])
    .filter((rule) => rule.allow === true && !devices.map(kindOf).includes(kindOf(rule)))
    .map((rule) => `${kindOf(rule)} ${rule.access}`);
}

const given = (fields: object): readonly string[] =>
  Object.entries(fields)
    .filter(([name, value]) => !isUnset(value) && defaults[name]?.includes(value) !== true)
    .map(([name]) => name);

function hiddenSettingsOf(
  container: Container,
  report: Report,
  specification: Specification,
): readonly string[] {
  const reported = { ...container.Config, ...container.HostConfig };
  return [
    ...[report.Config, report.HostConfig]
      .flatMap(given)
      .filter((name) => !(name in reported) && !reportedOtherwise.has(name)),
    ...[specification, specification.process, specification.linux]
      .flatMap(given)
      .filter((name) => !specified.has(name)),
    ...report.Mounts.flatMap(({ Destination, Options = [] }) =>
      Options.filter((option) => !plainOption.test(option)).map((option) => `${option} at ${Destination}`),
    ),
  ];
}

/** Undefined for another mount, and for a secret that orion's file would alter, or open to more users of the container. */
function secretAt({ source }: SpecifiedMount): string | undefined {
  if (!/\/userdata\/secrets\/[^/]+$/.test(source)) return undefined;
  const { mode, size } = statSync(source);
  if ((mode & 0o115) !== 0o004 || size > limits.secretBytesMax) return undefined;
  const content = readFileSync(source);
  return isUtf8(content) ? content.toString() : undefined;
}

/** Podman 5 masks or omits them. Podman 4 shows them like others, so only its command line tells. */
function secretVariablesOf(
  { Config }: Container,
  report: Report,
  { process }: Specification,
): readonly string[] {
  const shown = variablesIn(Config);
  const named = new Set(
    (report.Config.CreateCommand ?? [])
      .filter((word) => /(?:^|[=,])type=env(?:,|$)/.test(word))
      .map(
        (word) =>
          (/(?:^|[=,])target=([^,]+)/.exec(word) ?? /^(?:--secret=)?(?:source=)?([^,]+)/.exec(word))?.[1],
      ),
  );
  return [...variablesIn({ Env: process.env ?? [] })]
    .filter(
      ([name, value]) => named.has(name) || (shown.get(name) !== value && !/^HO(?:ME|STNAME)$/.test(name)),
    )
    .map(([name]) => name);
}
