// Builds the engine's create request from an assignment.
//
// B1. If no port has a `target`, the container uses the host network, like a process: it reaches other services on loopback and
//     listens on PORT itself. Otherwise it has its own network, and its ports are published on loopback.
// B2. Its processes carry the replica's mark (process-table.ts), so the agent, guards and metrics find them without the engine.
//     Setting the mark makes Podman drop its default ulimits, so the agent's own are passed, as for processes.
// B3. The engine's copy of the output is bounded, even while no agent reads it.

import { existsSync } from 'node:fs';
import { posix } from 'node:path';
import type { Workload } from '../../../src/model/objects.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { agentLimits } from '../../limits.ts';

export interface ContainerBody {
  readonly Image: string;
  readonly Env: readonly string[];
  readonly Labels: Readonly<Record<string, string>>;
  readonly [field: string]: unknown;
}

/** Labels that identify an agent's containers. */
export const labelNames = {
  agent: 'orion.agent',
  assignment: 'orion.assignment',
  service: 'orion.service',
  replica: 'orion.replica',
  /** On a hook's container, which ends with its agent: the id of that agent process. */
  command: 'orion.command',
  /** `removable` if its anonymous volumes are removed with it, otherwise `adopted`. Containers of released agents lack it. */
  volumes: 'orion.volumes',
} as const;

export interface Ulimit {
  readonly Name: string;
  readonly Soft: number;
  readonly Hard: number;
}

/** A file or directory on the node. */
export interface Mounted {
  readonly source: string;
  readonly target: string;
  readonly readOnly?: boolean | undefined;
}

/** Names of volumes by their path in the container. */
export type VolumeNames = Readonly<Record<string, string>>;

export interface BodyOptions {
  readonly assigned: Assigned;
  /** A name or an id. */
  readonly image: string;
  readonly volumes: VolumeNames;
  /** The engine must not run the image's HEALTHCHECK. */
  readonly disablesCheck: boolean;
  /** See `labelNames`. */
  readonly hasAdoptedVolumes: boolean;
  readonly ports: Readonly<Record<string, number>>;
  readonly variables: Readonly<Record<string, string>>;
  readonly agentId: string;
  /** The names of services, as `HOST:IP`. */
  readonly serviceHosts?: readonly string[] | undefined;
  /** B2. */
  readonly ulimits: readonly Ulimit[];
  /** The workload's mounts, verified by mounts/guard.ts. */
  readonly mounts: readonly Mounted[];
  /** Settings and secrets. */
  readonly files: readonly Mounted[];
  /** For its label. */
  readonly command?: string | undefined;
}

/** B1. */
export const hasOwnNetwork = ({ ports }: Pick<Workload, 'ports'>): boolean =>
  ports.some(({ target }) => target !== undefined);

/** The ports as seen inside the container. */
export const innerPorts = (
  { ports: declared }: Pick<Workload, 'ports'>,
  ports: Readonly<Record<string, number>>,
): Readonly<Record<string, number>> => ({
  ...ports,
  ...Object.fromEntries(
    declared.flatMap(({ name, target }) => (target === undefined ? [] : [[name, target] as const])),
  ),
});

export function bodyOf(options: BodyOptions): ContainerBody {
  const {
    assigned,
    image,
    volumes,
    disablesCheck,
    hasAdoptedVolumes,
    variables,
    agentId,
    ulimits,
    files,
    command: run,
  } = options;
  const { service, index, assignmentId, workload } = assigned;
  const { path, command, args, container, resources } = workload;
  const { cpu, memory } = resources.limits ?? {};
  return {
    Image: image,
    ...(disablesCheck && { Healthcheck: { Test: ['NONE'] } }),
    // Without a command, the image's runs.
    ...(command !== undefined && { Entrypoint: command }),
    ...((command !== undefined || args.length > 0) && { Cmd: args }),
    ...(path !== '/' && { WorkingDir: path }),
    ...(container?.user !== undefined && { User: container.user }),
    ...(workload.run?.input !== undefined && { OpenStdin: true, AttachStdin: true, StdinOnce: true }),
    Env: Object.entries(variables).map(([name, value]) => `${name}=${value}`),
    Labels: {
      [labelNames.agent]: agentId,
      [labelNames.assignment]: assignmentId,
      [labelNames.service]: service,
      [labelNames.replica]: `${service}-${index}`,
      [labelNames.volumes]: hasAdoptedVolumes ? 'adopted' : 'removable',
      ...(run !== undefined && { [labelNames.command]: run }),
    },
    ...networkOf(options),
    HostConfig: {
      ...hostNetworkOf(options),
      Mounts: [
        ...Object.entries(volumes).map(([path, name]) => ({ Type: 'volume', Source: name, Target: path })),
        ...[...options.mounts, ...files].map(({ source, target, readOnly = false }) => ({
          Type: 'bind',
          Source: source,
          Target: target,
          ReadOnly: readOnly,
        })),
      ],
      // A device file in a mount would give process services the disks of the node.
      ...(assigned.mountRules !== undefined && { CapDrop: ['MKNOD'] }),
      Ulimits: ulimits,
      ...gpusOf(assigned),
      ...(cpu !== undefined && { NanoCpus: Math.round(cpu * 1e9) }),
      // No swap: a replica at its limit would slow down the whole machine instead of being killed.
      ...(memory !== undefined && { Memory: memory, MemorySwap: memory }),
      LogConfig: {
        Type: 'json-file',
        Config: { 'max-size': `${agentLimits.containerLogBytesMax}b`, 'max-file': '2' },
      },
    },
  };
}

/** A port does not declare its protocol, so both are published, such as `8080/tcp` and `8080/udp`. */
const protocols = ['tcp', 'udp'];

function publishedOf({ assigned, ports }: BodyOptions): readonly (readonly [inner: string, port: number])[] {
  const { workload } = assigned;
  const inner = innerPorts(workload, ports);
  return workload.ports.flatMap(({ name }) =>
    protocols.map((protocol) => [`${inner[name]}/${protocol}`, ports[name] ?? 0] as const),
  );
}

function networkOf(options: BodyOptions): object {
  const { service, index, workload } = options.assigned;
  if (!hasOwnNetwork(workload)) return {};
  const exposed = publishedOf(options).map(([inner]) => [inner, {}]);
  return { Hostname: `${service}-${index}`.slice(0, 63), ExposedPorts: Object.fromEntries(exposed) };
}

function hostNetworkOf(options: BodyOptions): object {
  if (!hasOwnNetwork(options.assigned.workload)) return { NetworkMode: 'host' };
  const bindings: Record<string, object[]> = {};
  for (const [inner, port] of publishedOf(options)) {
    (bindings[inner] ??= []).push({ HostIp: '127.0.0.1', HostPort: String(port) });
  }
  return { PortBindings: bindings, ExtraHosts: options.serviceHosts };
}

/** NVIDIA GPUs are selected by id. Others share their devices, and variables select among them (agent/fingerprint/gpus.ts). */
function gpusOf({ gpus = [] }: Assigned): object {
  const nvidia = gpus.filter((id) => id.startsWith('GPU-'));
  const devices =
    gpus.length > nvidia.length ? ['/dev/dri', '/dev/kfd'].filter((path) => existsSync(path)) : [];
  return {
    ...(nvidia.length > 0 && {
      DeviceRequests: [{ Driver: 'nvidia', DeviceIDs: nvidia, Capabilities: [['gpu']] }],
    }),
    ...(devices.length > 0 && {
      Devices: devices.map((path) => ({ PathOnHost: path, PathInContainer: path, CgroupPermissions: 'rwm' })),
    }),
  };
}

/** The path of a service's file in its container. `directory` is the program's working directory. */
export const placeInContainer = (directory: string, file: string): string =>
  posix.resolve('/', directory, file);
