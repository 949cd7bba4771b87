// What Docker and Podman report of a host, in the terms of the Docker API.

import type { UsedSubnet } from '../../model/network/lan-schema.ts';

type Texts = readonly string[] | null;
type TextMap = Readonly<Record<string, string>> | null;

/** Of an image, or of a container, which includes that of its image. */
export interface Config {
  readonly [key: string]: unknown;
  readonly Image?: string;
  readonly Hostname?: string;
  readonly User?: string;
  readonly WorkingDir?: string;
  readonly StopSignal?: string;
  readonly StopTimeout?: number | null;
  readonly Env?: Texts;
  readonly Entrypoint?: Texts;
  readonly Cmd?: Texts;
  readonly Labels?: TextMap;
  readonly ExposedPorts?: object | null;
  readonly Volumes?: object | null;
  /** Durations are in nanoseconds. */
  readonly Healthcheck?: {
    readonly Test?: Texts;
    readonly Interval?: number;
    readonly Timeout?: number;
    readonly StartPeriod?: number;
    readonly StartInterval?: number;
    readonly Retries?: number;
  } | null;
}

export interface RestartPolicy {
  readonly Name: string;
  readonly MaximumRetryCount: number;
}

/** By port and protocol, such as `80/tcp`. */
type Bindings = Readonly<
  Record<string, readonly { readonly HostIp: string; readonly HostPort: string }[] | null>
> | null;

/** One of `--mount`. */
export interface MountRequest {
  readonly Type: string;
  readonly Target: string;
  readonly ReadOnly?: boolean;
  readonly BindOptions?: object;
  readonly VolumeOptions?: { readonly NoCopy?: boolean; readonly Subpath?: string };
  readonly TmpfsOptions?: { readonly SizeBytes?: number; readonly Mode?: number };
}

interface HostConfig {
  readonly [key: string]: unknown;
  readonly AutoRemove?: boolean;
  readonly NetworkMode: string;
  readonly Runtime?: string;
  readonly PidMode?: string;
  readonly IpcMode?: string;
  readonly RestartPolicy: RestartPolicy;
  readonly PortBindings?: Bindings;
  readonly Mounts?: readonly MountRequest[] | null;
  readonly Tmpfs?: TextMap;
  readonly SecurityOpt?: Texts;
  readonly MaskedPaths?: Texts;
  readonly Memory?: number;
  readonly NanoCpus?: number;
  readonly LogConfig?: { readonly Type: string; readonly Config: TextMap };
  readonly Ulimits?:
    | readonly { readonly Name: string; readonly Soft: number; readonly Hard: number }[]
    | null;
  readonly Devices?:
    | readonly {
        readonly PathOnHost: string;
        readonly PathInContainer: string;
        readonly CgroupPermissions: string;
      }[]
    | null;
  readonly DeviceRequests?:
    | readonly {
        readonly Driver: string;
        readonly Count: number;
        readonly DeviceIDs: Texts;
        readonly Capabilities: readonly (readonly string[])[] | null;
        readonly Options: TextMap;
      }[]
    | null;
}

export interface Mount {
  readonly Type: string;
  readonly Name?: string;
  readonly Source: string;
  readonly Destination: string;
  readonly Mode?: string;
  readonly RW: boolean;
  readonly Propagation?: string;
}

interface Endpoint {
  readonly IPAddress?: string;
  readonly GlobalIPv6Address?: string;
  readonly MacAddress?: string;
  readonly GwPriority?: number;
  readonly Aliases?: Texts;
  readonly Links?: Texts;
  readonly DriverOpts?: TextMap;
  readonly IPAMConfig?: {
    readonly IPv4Address?: string;
    readonly IPv6Address?: string;
    readonly LinkLocalIPs?: Texts;
  } | null;
}

export interface Inspected {
  readonly Id: string;
  readonly Name: string;
  readonly Created: string;
  /** The id of its image. */
  readonly Image: string;
  readonly Path: string;
  readonly Args: Texts;
  readonly State: {
    readonly Status: string;
    readonly StartedAt: string;
    readonly ExitCode?: number;
    readonly Health?: { readonly Status: string } | null;
  };
  readonly Config: Config;
  readonly HostConfig: HostConfig;
  readonly Mounts: readonly Mount[] | null;
  readonly NetworkSettings: {
    readonly Ports?: Bindings;
    readonly Networks?: Readonly<Record<string, Endpoint>> | null;
  };
}

export interface Image {
  readonly Id: string;
  readonly Created?: string;
  readonly RepoTags?: Texts;
  readonly RepoDigests?: Texts;
  readonly Config?: Config | null;
}

export interface Container extends Inspected {
  /** Undefined if the engine no longer has it. */
  readonly image: Image | undefined;
  /** Whether the name that it was created with still stands for its image. A pull can end that. */
  readonly hasCurrentImage: boolean;
  /** The agent uses another engine, in which that name does not stand for its image. */
  readonly hasForeignImage?: boolean;
  /** By path: its configs and secrets that no file of the machine provides. */
  readonly givenFiles?: Readonly<Record<string, string>>;
  /** The variables whose values are secrets of the engine. */
  readonly secretVariables?: readonly string[];
  /** What it has beyond the terms of the Docker API, such as "the setting Umask". */
  readonly hidden?: readonly string[];
  /** Why the engine cannot describe it. Only its name, labels, mounts and networks are known then. */
  readonly failure?: string;
}

interface Volume {
  readonly Name: string;
  readonly Driver: string;
  readonly Options?: TextMap;
}

interface Network {
  readonly Name: string;
  readonly Driver: string;
  readonly Internal?: boolean;
  readonly EnableIPv6?: boolean;
  readonly Options?: TextMap;
  readonly Labels?: TextMap;
  readonly IPAM?: {
    readonly Config?: readonly { readonly Subnet?: string; readonly Gateway?: string }[] | null;
  };
}

export interface Host {
  readonly isPodman: boolean;
  /** Podman can change the restart policy of a container since version 5.1. */
  readonly canChangeRestart: boolean;
  readonly info: {
    readonly Name?: string;
    readonly LoggingDriver?: string;
    readonly DefaultRuntime?: string;
    readonly CgroupVersion?: string;
    readonly SecurityOptions?: Texts;
  };
  readonly volumes: readonly Volume[];
  readonly networks: readonly Network[];
  readonly subnets: readonly UsedSubnet[];
}

/** The containers of a Compose project, or one of `docker run`. */
export interface Group {
  readonly name: string;
  readonly containers: readonly Container[];
  readonly host: Host;
}

export const nameOf = ({ Name }: Inspected): string => Name.replace(/^\//, '');

export const composeLabelOf = ({ Config }: Inspected, name: string): string | undefined =>
  Config.Labels?.[`com.docker.compose.${name}`] || undefined;

export const serviceOf = (container: Inspected): string =>
  composeLabelOf(container, 'service') ?? nameOf(container);

export const isRunning = ({ State }: Inspected): boolean =>
  ['running', 'paused', 'restarting'].includes(State.Status);

/** A container of `podman run --rootfs` has none, and neither has the infra container of a pod. */
export const hasImage = ({ Image }: Inspected): boolean => !/^(?:sha256:)?$/.test(Image);

/** The container of `group` that a mode such as `container:ID` names. */
export const joinedIn = ({ containers }: Pick<Group, 'containers'>, mode: string): Container | undefined =>
  containers.find((one) =>
    [one.Id, one.Id.slice(0, 12), nameOf(one)].some((name) => mode === `container:${name}`),
  );

export const restarts = ({ Name }: RestartPolicy): boolean => !['', 'no'].includes(Name);

/** Whether `value` is what the engine reports for a setting that was not given. */
export const isUnset = (value: unknown): boolean =>
  typeof value === 'object' && value !== null ? Object.values(value).every(isUnset) : !value;

/** The engine reports keys in a fixed order. */
export const isSame = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);
