// Builds the engine's create request from an assignment.
//
// B1. A field that is undefined is not sent, so the default of the image or the engine applies.
// B2. Its processes carry the replica's mark (process-table.ts), so the agent, guards and metrics find them without the engine.
//     Setting the mark makes Podman drop its default ulimits, so the agent's own are passed, as for processes.
// B3. The engine's copy of the output is bounded, even while no agent reads it.
//
// A CPU limit above the node's cores counts as all of them.

import { existsSync } from 'node:fs';
import { cpus } from 'node:os';
import { posix } from 'node:path';
import { unlistedLabels, unlistedVariables } from '../../../src/model/network/proxy-labels.ts';
import type { Workload } from '../../../src/model/objects.ts';
import { tmpfsOf } from '../../../src/model/services/container-options.ts';
import { agentLimits } from '../../limits.ts';
import { filePathsOf } from '../../llm/paths.ts';
import { isIsolatedId, isolatedApp } from '../isolated.ts';
import { expand } from '../placeholders.ts';
import { partsOf } from './app-bridges.ts';
import type { Mounted } from './body-part.ts';
import { devicesPart } from './container-devices.ts';
import { type NetworkOptions, networkPart } from './container-network.ts';
import { securityPart } from './container-security.ts';
import type { ImageFacts } from './image-defaults.ts';
import { shareVolumesOf } from './share-volumes.ts';
import { fixedAddressesOf } from './site.ts';

export interface ContainerBody {
  readonly Image: string;
  readonly Env: readonly string[];
  readonly Labels: Readonly<Record<string, string>>;
  readonly Entrypoint?: readonly string[] | undefined;
  readonly Cmd?: readonly string[] | undefined;
  readonly [field: string]: unknown;
}

/** Labels that identify an agent's containers. */
export const labelNames = {
  agent: 'orion.agent',
  assignment: 'orion.assignment',
  service: 'orion.service',
  replica: 'orion.replica',
  app: 'orion.app',
  /** On a network of an app, and on a container: see app-bridges.ts. */
  parts: 'orion.parts',
  /** On a network and on a container: the subnets and addresses that its file named at its creation. */
  fixed: 'orion.fixed',
  /** `renamed` of its workload, as JSON. */
  renamed: 'orion.renamed',
  /** The ids of the containers whose namespaces it shares. */
  owners: 'orion.owners',
  /** On a hook's container, which ends with its agent: the id of that agent process. */
  command: 'orion.command',
  /** `removable` if its anonymous volumes are removed with it, otherwise `adopted`. Containers of released agents lack it. */
  volumes: 'orion.volumes',
  /** On a container that is kept (K1 of kept.ts). */
  place: 'orion.place',
  /** On a container that only occupies a name: the service. */
  placeholder: 'orion.placeholder',
  /** On a container that stands for one on another node: the service. */
  ambassador: 'orion.ambassador',
} as const;

/** Watchtower and Ouroboros skip a container with these labels. A replacement would run outside the agent's control. */
export const updaterLabels = {
  'com.centurylinklabs.watchtower.enable': 'false',
  'com.ouroboros.enable': 'false',
} as const;

export interface Ulimit {
  readonly Name: string;
  readonly Soft: number;
  readonly Hard: number;
}

/** Names of volumes by their path in the container. */
export type VolumeNames = Readonly<Record<string, string>>;

export interface BodyOptions extends Omit<NetworkOptions, 'isHook'> {
  /** A name or an id. */
  readonly image: string;
  /** What the container inherits from it. */
  readonly inherited?: ImageFacts['Config'];
  readonly volumes: VolumeNames;
  /** The engine must not run the image's HEALTHCHECK. */
  readonly disablesCheck: boolean;
  /** See `labelNames`. */
  readonly hasAdoptedVolumes: boolean;
  readonly variables: Readonly<Record<string, string>>;
  readonly agentId: string;
  /** The cluster has roles. */
  readonly isSecure: boolean;
  /** They carry the replica's mark (B2). */
  readonly ulimits: readonly Ulimit[];
  /** The workload's mounts, verified by mounts/guard.ts. */
  readonly mounts: readonly Mounted[];
  /** Settings, secrets and mounted files. */
  readonly files: readonly Mounted[];
  /** For its label. */
  readonly command?: string | undefined;
  /** For its label. */
  readonly place?: string | undefined;
}

/** Throws if the node lacks a device or a file that an option names. */
export function bodyOf(options: BodyOptions): {
  readonly body: ContainerBody;
  readonly warnings: readonly string[];
} {
  const { assigned, engine, image, volumes, disablesCheck, inherited } = options;
  const { workload } = assigned;
  const { path, command, args, container = {}, resources } = workload;
  const expanded = (word: string): string => expand(word, workload, options.ports);
  const { cpu, memory } = resources.limits ?? {};
  const isHook = options.command !== undefined && workload.app !== isolatedApp;
  // No proxy may serve a hook or a trial either.
  const isListed = assigned.isUnlisted !== true && options.command === undefined;
  const own = isHook ? {} : container.labels;
  const labels = isListed ? own : unlistedLabels(own, inherited?.Labels ?? {});
  const variables = isListed ? options.variables : unlistedVariables(options.variables, inherited?.Env ?? []);
  const network = networkPart({ ...options, isHook });
  const devices = devicesPart(assigned, engine);
  const filePaths = filePathsOf(workload.namedFiles);
  const mounts = options.mounts.map((mount) => ({
    ...mount,
    // A private label would lock out the replica, which runs next to a hook or a trial.
    ...(mount.relabel && options.command !== undefined && { relabel: 'shared' as const }),
    isOwn:
      workload.volumes?.some(({ target }) => target === mount.target) ||
      filePaths.some(({ inContainer }) => inContainer === mount.target),
  }));
  const { Binds, Mounts } = mountsOf(volumes, [...mounts, ...options.files, ...devices.mounts]);
  const body = {
    Image: image,
    ...(disablesCheck && { Healthcheck: { Test: ['NONE'] } }),
    // Without a command, the image's runs.
    Entrypoint: command?.map(expanded),
    ...((command !== undefined || args.length > 0) && { Cmd: args.map(expanded) }),
    ...(path !== '/' && { WorkingDir: path }),
    User: container.user,
    ...(!isHook && { Tty: hasTerminal(workload), OpenStdin: container.stdin }),
    ...(workload.run?.input !== undefined && { OpenStdin: true, AttachStdin: true, StdinOnce: true }),
    Env: Object.entries(variables).map(([name, value]) => `${name}=${value}`),
    Labels: { ...labels, ...updaterLabels, ...labelsOf(options) },
    ...network.config,
    HostConfig: {
      ...network.host,
      ...devices.host,
      ...securityPart(assigned, engine, options.isSecure).host,
      Binds,
      Mounts: [...Mounts, ...shareVolumesOf(workload).map(({ mount }) => mount)],
      Tmpfs: tmpfsOf(workload),
      // If memory runs out, the kernel kills it before a live replica.
      ...(isIsolatedId(assigned.assignmentId) && { OomScoreAdj: 1_000 }),
      ShmSize: container.shmSize,
      ReadonlyRootfs: container.readOnly,
      Init: container.init,
      Sysctls: container.sysctls,
      GroupAdd: [...new Set([...(container.groups ?? []), ...devices.groups])],
      Ulimits: ulimitsOf(options),
      // Docker refuses more cores than the machine has.
      NanoCpus: cpu && Math.round(Math.min(cpu, cpus().length) * 1e9),
      // No swap: a replica at its limit would slow down the whole machine instead of being killed.
      ...(memory !== undefined && { Memory: memory, MemorySwap: memory }),
      LogConfig: {
        Type: 'json-file',
        Config: { 'max-size': `${agentLimits.containerLogBytesMax}b`, 'max-file': '2' },
      },
    },
  };
  return { body, warnings: [...(network.warnings ?? []), ...(devices.warnings ?? [])] };
}

/** A terminal would not pass on the end of a job's input. */
export const hasTerminal = ({ container, run }: Workload): boolean =>
  container?.tty === true && run?.input === undefined;

function labelsOf(options: BodyOptions): Readonly<Record<string, string>> {
  const { assigned, agentId, hasAdoptedVolumes, command, place } = options;
  const { service, index, assignmentId, workload } = assigned;
  const owners = Object.values(options.owners).join(',');
  const fixed = fixedAddressesOf(assigned);
  return {
    [labelNames.agent]: agentId,
    [labelNames.assignment]: assignmentId,
    [labelNames.service]: service,
    [labelNames.replica]: `${service}-${index}`,
    [labelNames.volumes]: hasAdoptedVolumes ? 'adopted' : 'removable',
    ...(workload.app !== undefined && { [labelNames.app]: workload.app }),
    // Always set, because a container inherits the labels of its image.
    [labelNames.parts]: partsOf(assigned.attachment) ?? '',
    [labelNames.renamed]: JSON.stringify(workload.renamed ?? {}),
    ...(fixed !== undefined && { [labelNames.fixed]: fixed }),
    ...(owners !== '' && { [labelNames.owners]: owners }),
    ...(command !== undefined && { [labelNames.command]: command }),
    ...(place !== undefined && { [labelNames.place]: place }),
  };
}

function ulimitsOf({ assigned, ulimits }: BodyOptions): readonly Ulimit[] {
  const asked = assigned.workload.container?.ulimits ?? {};
  return [
    ...ulimits.filter(({ Name }) => !Object.hasOwn(asked, Name)),
    ...Object.entries(asked).map(([Name, limit]) =>
      typeof limit === 'number'
        ? { Name, Soft: limit, Hard: limit }
        : { Name, Soft: limit.soft, Hard: limit.hard },
    ),
  ];
}

export const isSelinuxOn = (): boolean => existsSync('/sys/fs/selinux/enforce');

/** Only `Binds` can relabel. It has no way to write a colon, and lets Docker create a missing source, so it is not used otherwise. */
export function mountsOf(
  volumes: VolumeNames,
  mounted: readonly Mounted[],
  hasSelinux = isSelinuxOn(),
): { readonly Binds: readonly string[]; readonly Mounts: readonly object[] } {
  const relabelled = mounted.filter(
    ({ source, target, isOwn, relabel }) =>
      hasSelinux && (isOwn === true || relabel !== undefined) && !`${source}${target}`.includes(':'),
  );
  return {
    Binds: relabelled.map(
      ({ source, target, readOnly, relabel, propagation }) =>
        `${source}:${target}:${[readOnly ? 'ro' : 'rw', relabel === 'private' ? 'Z' : 'z', propagation ?? []].flat().join(',')}`,
    ),
    Mounts: [
      ...Object.entries(volumes).map(([path, name]) => ({ Type: 'volume', Source: name, Target: path })),
      ...mounted
        .filter((one) => !relabelled.includes(one))
        .map(({ source, target, readOnly = false, propagation }) => ({
          Type: 'bind',
          Source: source,
          Target: target,
          ReadOnly: readOnly,
          BindOptions: propagation === undefined ? undefined : { Propagation: propagation },
        })),
    ],
  };
}

/** The path of a service's file in its container. `directory` is the program's working directory. */
export const placeInContainer = (directory: string, file: string): string =>
  posix.resolve('/', directory, file);
