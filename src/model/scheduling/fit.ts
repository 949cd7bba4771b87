// The filters that decide whether a replica fits a node. The scheduler uses them to plan, and apply checks the plan with them again.
// Cpu is counted in thousandths of a core, so that sums are whole numbers and the same on every peer.

import { agentSupports } from '../capabilities.ts';
import { jobNameOf } from '../jobs/jobs.ts';
import { modelLimits } from '../limits.ts';
import { isPortless } from '../network/client-source.ts';
import { hasLan, missingLans } from '../network/lan.ts';
import type { Assignment, Node, Resources, Service, ServiceSpec, Workload } from '../objects.ts';
import { mebibytes } from '../quantity.ts';
import { boundNode } from '../services/binding.ts';
import { imageSettingsOf } from '../services/image-volumes.ts';
import { specBytesOf } from '../services/references.ts';
import { isReserving } from '../services/replica.ts';
import { hasVersion, installText, runtimeText } from '../services/runtime-versions.ts';
import { obstacleInWeakness, obstacleToSync } from '../volumes/mirrors.ts';
import { obstacleInDisks, placeProblem } from '../volumes/places.ts';
import { missingDevices } from './devices.ts';
import { type FreeGpu, gpusBeside, gpusOf, gpusWith, gpusWithout, isUnused, missingGpus } from './gpus.ts';
import { isolationProblemOf, needsFirewall, obstacleToIsolation, withoutIsolationHint } from './isolation.ts';
import { diskProblem, isSchedulable } from './node.ts';
import { demandingFields, unsupportedFields } from './older-agents.ts';
import { isUnreported, requiredPaths, unmetPaths, unmetPathText } from './paths.ts';
import { hasAllLabels, missingLabels, unmetTerms } from './placement.ts';
import { isWitness } from './witness.ts';

/** The free capacity of a node. May be negative: a returning node can have more assigned than it offers. */
export interface FreeCapacity {
  readonly milliCpu: number;
  /** Bytes. */
  readonly memory: number;
  /** Host ports in use, fixed or chosen by the agent. */
  readonly ports: ReadonlySet<number>;
  /** Bytes left in the assignment set that its agent can be sent. */
  readonly setBytes: number;
  /** All its GPUs, in allocation order. */
  readonly gpus: readonly FreeGpu[];
  /**
   * The service of each replica that runs or may run on it. Those placed in a pass count only for services
   * with `apart`.
   */
  readonly services: readonly string[];
}

/** The service of a replica that is to be placed. */
export type Asking = Pick<Service, 'metadata' | 'spec'> & Partial<Pick<Service, 'status'>>;

/**
 * One reason why a node may not take a replica, with explanations for a single node and for a count of nodes.
 */
export interface FitFilter {
  /** One word, used as a column header. */
  readonly name: string;
  /** Whether the filter applies to the service. Default: it applies to all. */
  concerns?(service: Asking, node: Node): boolean;
  check(service: Asking, node: Node, free: FreeCapacity): boolean;
  explain(count: number, service: Asking): string;
  /** The compared values, whether or not the check passed, such as `needs 2, has 0.5`. */
  detail(service: Asking, node: Node, free: FreeCapacity): string;
  /** A hint for the user if the check fails. */
  remedy?(service: Asking, node: Node): string;
}

const isReady: FitFilter = {
  name: 'ready',
  check: (_service, node) => node.status.state === 'ready',
  explain: (count) => `${count} node(s) are not ready`,
  detail: (_service, node) => `is ${node.status.state}`,
};
const isWorker: FitFilter = {
  name: 'witness',
  concerns: (_service, node) => isWitness(node),
  check: (_service, node) => !isWitness(node),
  explain: (count) => (count === 1 ? '1 node is a witness' : `${count} nodes are witnesses`),
  detail: (_service, node) => (isWitness(node) ? 'only votes' : 'is no witness'),
};
const takesReplicas: FitFilter = {
  name: 'usable',
  check: (service, node) => isSchedulable(node, service),
  explain: (count) => `${count} node(s) take no new replicas`,
  detail: (_service, { spec, status }) => {
    if (status.leaving === true) return 'shuts down';
    if (spec.drain !== undefined) return 'is drained';
    return spec.schedulable === false ? 'is cordoned' : 'takes replicas';
  },
};
/** A service whose data or app is on the node is no new work there. It has no alternative, and its data may be on another disk. */
const livesOn = ({ metadata, spec, status }: Asking, { metadata: { name } }: Node): boolean =>
  status !== undefined &&
  jobNameOf(metadata.name) === undefined &&
  (status.appNode?.name === name ||
    [{ index: 0 }, ...(status.bindings ?? [])].some(
      ({ index }) => boundNode({ spec, status }, index) === name,
    ));
const hasDiskSpace: FitFilter = {
  name: 'disk',
  check: (service, node) => diskProblem(node) === undefined || livesOn(service, node),
  explain: (count) => (count === 1 ? '1 node has a full disk' : `${count} nodes have full disks`),
  detail: (_service, node) => (diskProblem(node) === undefined ? 'has space' : 'is full'),
  remedy: (_service, node) => `${node.metadata.name}: ${diskProblem(node)}`,
};
const hasPlace: FitFilter = {
  name: 'volumes',
  concerns: ({ spec }) => spec.volumes !== undefined,
  check: (service, node) =>
    service.spec.volumes === undefined || placeProblem(node) === undefined || livesOn(service, node),
  explain: (count) => `${count === 1 ? '1 node has' : `${count} nodes have`} no working disk for volumes`,
  detail: (_service, node) => (placeProblem(node) === undefined ? 'has a disk' : 'has no working disk'),
  remedy: (_service, node) => `${node.metadata.name}: ${placeProblem(node)}`,
};
/** The volumes of an image are created only once a replica has a node, so their disk counts before that. */
function disksNeeded(service: Asking, node?: Node): readonly string[] {
  const { disks = [], volumes } = service.status ?? {};
  const names = disks
    .filter(({ exceptOn }) => node === undefined || exceptOn !== node.metadata.name)
    .map(({ name }) => name);
  const ofImage = imageSettingsOf(service.spec)?.disk;
  if (ofImage !== undefined && volumes === undefined && (node === undefined || !livesOn(service, node)))
    names.push(ofImage);
  return [...new Set(names)];
}
const namesDisks = ({ spec, status }: Asking): boolean =>
  (status?.disks ?? imageSettingsOf(spec)?.disk) !== undefined;
const hasNamedDisks: FitFilter = {
  name: 'disks',
  concerns: namesDisks,
  check: (service, node) =>
    !namesDisks(service) || obstacleInDisks(node, disksNeeded(service, node)) === undefined,
  explain: (count, service) =>
    `${count === 1 ? '1 node lacks' : `${count} nodes lack`} a working disk ${disksNeeded(service).join(' or ')} (see \`orion node disk add\`)`,
  detail: (service, node) => obstacleInDisks(node, disksNeeded(service, node)) ?? 'has all',
};
const obstacleToNewImage = ({ status }: Asking, node: Node): string | undefined =>
  obstacleToSync(node) ?? obstacleInWeakness(node, status?.needsWriteThrough ?? []);
const canSync: FitFilter = {
  name: 'sync',
  concerns: ({ status }) => status?.needsSync === true,
  check: (service, node) =>
    service.status?.needsSync !== true || obstacleToNewImage(service, node) === undefined,
  explain: (count) =>
    `${count === 1 ? '1 node' : `${count} nodes`} cannot have synchronous volumes (see \`orion doctor\`)`,
  detail: (service, node) => obstacleToNewImage(service, node) ?? 'has DRBD',
};
const isolationFilter = (obstacleOf: (node: Node) => string | undefined): FitFilter => ({
  name: 'isolation',
  concerns: needsFirewall,
  check: (service, node) => !needsFirewall(service, node) || obstacleOf(node) === undefined,
  explain: (count) => `${count === 1 ? '1 node' : `${count} nodes`} cannot enforce strict isolation`,
  detail: (_, node) => (obstacleOf(node) === undefined ? 'enforces it' : 'cannot enforce it'),
  remedy: (_, node) => `on ${node.metadata.name}, ${obstacleOf(node)}; ${withoutIsolationHint}`,
});
export const canIsolate = isolationFilter(obstacleToIsolation);
const hasRuntime: FitFilter = {
  name: 'runtime',
  check: ({ spec }, { status }) =>
    status.runtimes.includes(spec.runtime) && hasVersion(status.runtimeVersions ?? [], spec),
  explain: (count, { spec }) => `${count} node(s) lack the runtime ${runtimeText(spec)}`,
  detail: ({ spec }, { status }) => {
    const { runtimes, runtimeVersions = [], engineProblem } = status;
    if (spec.runtime === 'container' && engineProblem !== undefined) return 'cannot use its container engine';
    const versions = runtimeVersions
      .filter(({ name }) => name === spec.runtime)
      .map(({ version }) => version);
    const known = spec.runtimeVersion === undefined || versions.length === 0 ? runtimes : versions;
    return `needs ${runtimeText(spec)}, has ${known.join(' ') || 'none'}`;
  },
  remedy: ({ spec }, { metadata, status }) =>
    spec.runtime === 'container' && status.engineProblem !== undefined
      ? `on ${metadata.name}, ${status.engineProblem}`
      : `to install ${runtimeText(spec)} on a node, ${installText(spec)}`,
};
const hasCapableAgent: FitFilter = {
  name: 'agent',
  concerns: ({ spec }) => demandingFields(spec).length > 0,
  check: ({ spec }, node) => unsupportedFields(spec, node).length === 0,
  explain: (count, { spec }) =>
    `${count} node(s) have an agent too old for ${demandingFields(spec).join(', ')}`,
  detail: ({ spec }, node) => {
    const unsupported = unsupportedFields(spec, node);
    if (unsupported.length === 0) return `supports ${demandingFields(spec).join(', ')}`;
    return `upgrade the agent of ${node.metadata.name}: it does not support ${unsupported.join(', ')}`;
  },
};
const givesOwnNetwork: FitFilter = {
  name: 'network',
  concerns: ({ spec }, { status }) => status.isOutdated === true && isPortless(spec),
  check: ({ spec }, { status }) => status.isOutdated !== true || !isPortless(spec),
  explain: (count) =>
    `${count === 1 ? '1 node has' : `${count} nodes have`} an agent too old for a container without ports`,
  detail: () => "its agent would put it on the node's network",
  remedy: (_, node) => `upgrade the agent of ${node.metadata.name}`,
};
const architecturesOf = ({ status }: Asking): readonly string[] | undefined =>
  status?.pushedImage?.architectures;
const fetchesImages = (node: Node): boolean => agentSupports(node, 'level3');
const runsPushedImage: FitFilter = {
  name: 'image',
  concerns: (service) => architecturesOf(service) !== undefined,
  check: (service, node) =>
    architecturesOf(service)?.some((arch) => arch === node.status.arch && fetchesImages(node)) ?? true,
  explain: (count, service) =>
    `${count === 1 ? '1 node' : `${count} nodes`} cannot run the image, which was pushed for ${architecturesOf(service)?.join(', ')}`,
  detail: (service, node) =>
    fetchesImages(node)
      ? `needs ${architecturesOf(service)?.join(' or ')}, is ${node.status.arch}`
      : 'its agent is too old for pushed images',
  remedy: ({ spec }, node) =>
    fetchesImages(node)
      ? `build the image for the architecture ${node.status.arch}, then: orion image push ${spec.image}`
      : `upgrade the agent of ${node.metadata.name}`,
};
const isJob = ({ metadata }: Asking): boolean => jobNameOf(metadata.name) !== undefined;
const knowsJobs = (node: Node): boolean => agentSupports(node, 'level2');
const runsJobs: FitFilter = {
  name: 'jobs',
  concerns: isJob,
  check: (service, node) => !isJob(service) || knowsJobs(node),
  explain: (count) => `${count} node(s) have an agent too old for jobs`,
  detail: (_service, node) =>
    knowsJobs(node) ? 'runs jobs' : `upgrade the agent of ${node.metadata.name}: it does not support jobs`,
};
const hasLabels: FitFilter = {
  name: 'labels',
  check: ({ spec }, node) => hasAllLabels(spec.placement, node.metadata.labels),
  explain: (count) => `${count} node(s) lack the labels`,
  detail: ({ spec }, node) => {
    const missing = missingLabels(spec.placement, node.metadata.labels);
    return missing.length === 0 ? 'has all' : `lacks ${missing.join(' ')}`;
  },
};
const hasCpu: FitFilter = {
  name: 'cpu',
  check: ({ spec }, _node, free) => spec.resources.cpu === 0 || milli(spec.resources.cpu) <= free.milliCpu,
  explain: (count) => `${count} node(s) lack cpu`,
  detail: ({ spec }, _node, free) => `needs ${spec.resources.cpu}, has ${free.milliCpu / 1_000}`,
};
const hasMemory: FitFilter = {
  name: 'memory',
  check: ({ spec }, _node, free) => spec.resources.memory === 0 || spec.resources.memory <= free.memory,
  explain: (count) => `${count} node(s) lack memory`,
  detail: ({ spec }, _node, free) =>
    `needs ${mebibytes(spec.resources.memory)}, has ${mebibytes(free.memory)}`,
};
const hasPorts: FitFilter = {
  name: 'ports',
  check: ({ spec }, _node, free) =>
    spec.ports.every(({ port }) => port === undefined || !free.ports.has(port)),
  explain: (count) => `${count} node(s) have a fixed port in use`,
  detail: ({ spec }, _node, free) => {
    const taken = takenPorts(spec, free);
    return taken.length === 0 ? 'free' : `${taken.join(' ')} in use`;
  },
};

const hasGpus: FitFilter = {
  name: 'gpus',
  concerns: ({ spec }) => spec.placement.gpus !== undefined,
  check: ({ spec }, _node, free) =>
    spec.placement.gpus === undefined || spec.placement.gpus <= free.gpus.filter(isUnused).length,
  explain: (count) => `${count} node(s) lack free graphics processors`,
  detail: ({ spec }, { status }, free) =>
    `needs ${spec.placement.gpus ?? 0}, has ${free.gpus.filter(isUnused).length} free of ${status.capacity.gpus?.length ?? 0}`,
};

const hasGpuMemory: FitFilter = {
  name: 'gpuMemory',
  concerns: ({ spec }) => spec.resources.gpuMemory !== undefined,
  check: ({ spec }, _node, free) =>
    spec.resources.gpuMemory === undefined || missingGpus(free.gpus, spec) === 0,
  explain: (count) => `${count === 1 ? '1 node lacks' : `${count} nodes lack`} GPU memory`,
  detail: ({ spec }, _node, { gpus }) => {
    const free = gpus.map(({ bytes, freeBytes }) => `${mebibytes(freeBytes)} of ${mebibytes(bytes)}`);
    return `needs ${mebibytes(spec.resources.gpuMemory ?? 0)}, has ${free.join(' and ') || 'no GPU'}`;
  },
};

const hasDevices: FitFilter = {
  name: 'devices',
  concerns: ({ spec }) => spec.devices !== undefined,
  check: ({ spec }, node) =>
    spec.devices === undefined || missingDevices(spec, node.status.devices).length === 0,
  explain: (count) => `${count} node(s) lack the devices`,
  detail: ({ spec }, node) => {
    const missing = missingDevices(spec, node.status.devices);
    return missing.length === 0 ? 'has all' : `lacks ${missing.join(' ')}`;
  },
};

const reachesLans: FitFilter = {
  name: 'lan',
  concerns: ({ spec }) => hasLan(spec),
  check: ({ spec }, { status }) => !hasLan(spec) || missingLans(spec, status.lans).length === 0,
  explain: (count, { spec }) =>
    `${count === 1 ? '1 node has' : `${count} nodes have`} no interface in ${missingLans(spec, undefined).join(' or ')}`,
  detail: ({ spec }, { status }) => {
    const missing = missingLans(spec, status.lans);
    return missing.length === 0 ? 'has an interface' : `has no interface in ${missing.join(' ')}`;
  },
  remedy: ({ spec }, { metadata, status }) =>
    status.lans === undefined
      ? `give ${metadata.name} a container engine that runs as root`
      : `connect ${metadata.name} to ${missingLans(spec, status.lans).join(' and ')} by cable`,
};

const hasPaths: FitFilter = {
  name: 'paths',
  concerns: ({ spec }) => requiredPaths(spec).length > 0,
  check: ({ spec }, node) => unmetPaths(spec, node).length === 0,
  explain: (count, { spec }) => {
    const paths = new Set(requiredPaths(spec).map(({ path }) => path));
    return `${count === 1 ? '1 node lacks' : `${count} nodes lack`} ${[...paths].join(' or ')}`;
  },
  detail: ({ spec }, node) =>
    node.status.paths === undefined
      ? 'are not checked'
      : unmetPaths(spec, node).map(unmetPathText).join(', ') || 'has all',
};

/** Separates the nodes that may pass `hasPaths` in a moment from those that lack a path. It has no verdict of its own. */
export const hasReportedPaths: FitFilter = {
  ...hasPaths,
  concerns: () => false,
  check: ({ spec }, node) => {
    const unmet = unmetPaths(spec, node);
    return unmet.length === 0 || !unmet.every(isUnreported);
  },
  explain: (count) => `${count === 1 ? '1 node has' : `${count} nodes have`} yet to report the mounted paths`,
};

const matchesWhere: FitFilter = {
  name: 'where',
  concerns: ({ spec }) => spec.placement.where !== undefined,
  check: ({ spec }, node) => unmetTerms(spec.placement, node.metadata.labels).length === 0,
  explain: (count, { spec }) => `${count} node(s) do not match ${spec.placement.where}`,
  detail: ({ spec }, node) => {
    const unmet = unmetTerms(spec.placement, node.metadata.labels);
    return unmet.length === 0 ? 'matches' : `is not ${unmet.join(', ')}`;
  },
};
const isApart: FitFilter = {
  name: 'apart',
  concerns: ({ spec }) => spec.placement.apart === true,
  check: (service, _node, free) => service.spec.placement.apart !== true || !hasReplica(service, free),
  explain: (count) => `${count} node(s) have a replica already`,
  detail: (service, _node, free) => (hasReplica(service, free) ? 'has a replica already' : 'has none'),
};

/** Whether the labels of `node` permit an existing replica to stay. */
export const meetsPlacement = (spec: ServiceSpec, node: Node): boolean =>
  !isWitness(node) &&
  hasAllLabels(spec.placement, node.metadata.labels) &&
  unmetTerms(spec.placement, node.metadata.labels).length === 0;

/** Searches from the end: the newest replicas are last, and most lookups are for them. */
const hasReplica = ({ metadata }: Asking, free: FreeCapacity): boolean =>
  free.services.lastIndexOf(metadata.name) >= 0;

export function takenPorts(spec: ServiceSpec, free: FreeCapacity): number[] {
  return fixedPorts(spec).filter((port) => free.ports.has(port));
}

/** Whether one more replica fits a node. */
export interface NodeVerdict {
  readonly node: string;
  readonly fits: boolean;
  readonly filters: readonly FitVerdict[];
}

export interface FitVerdict {
  readonly filter: string;
  readonly passed: boolean;
  /** The compared values. */
  readonly detail: string;
  /** A hint for the user if the check failed and the fix is not obvious. */
  readonly remedy?: string;
}

/**
 * Assumes the maximum size of a replica, because its real size is known only once its settings are filled in.
 */
const canBeTold: FitFilter = {
  name: 'settings',
  check: (_service, _node, free) => free.setBytes >= modelLimits.workloadBytesMax,
  explain: (count) => `${count} node(s) run as much as an agent can be told of`,
  detail: (_service, _node, free) =>
    `needs up to ${mebibytes(modelLimits.workloadBytesMax)}, can be told of ${mebibytes(Math.max(0, free.setBytes))} more`,
};

/** In order of relevance to the user: the first that fails is the reported reason. */
const fitFilters: readonly FitFilter[] = [
  isWorker,
  isReady,
  takesReplicas,
  runsJobs,
  hasCapableAgent,
  givesOwnNetwork,
  hasRuntime,
  runsPushedImage,
  canIsolate,
  hasLabels,
  matchesWhere,
  hasDevices,
  reachesLans,
  hasReportedPaths,
  hasPaths,
  hasDiskSpace,
  hasPlace,
  hasNamedDisks,
  canSync,
  isApart,
  hasCpu,
  hasMemory,
  hasPorts,
  hasGpus,
  hasGpuMemory,
  canBeTold,
];

/** Whether a filter checks capacity that other replicas could release. */
export const isCapacityFilter = (filter: object): boolean => capacityShortages.has(filter);

/** Filters that a held replica has to pass only once its predecessor has exited. */
const capacityFilters: readonly FitFilter[] = [isApart, hasCpu, hasMemory, hasPorts, hasGpus, hasGpuMemory];
export const capacityFilterNames: ReadonlySet<string> = new Set(capacityFilters.map(({ name }) => name));
const capacityShortages: ReadonlySet<object> = new Set([...capacityFilters, canBeTold]);
const heldFilters = fitFilters.filter((filter) => !capacityFilters.includes(filter));

export const misfitWhileHeld = (service: Asking, node: Node, free: FreeCapacity): FitFilter | undefined =>
  misfit(service, node, free, heldFilters);

export const misfitOfCapacity = (service: Asking, node: Node, free: FreeCapacity): FitFilter | undefined =>
  misfit(service, node, free, capacityFilters);

export const milli = (cores: number): number => Math.round(cores * 1_000);

/** Why `node` cannot take one more replica of `service`; undefined when it can. */
export function misfit(
  service: Asking,
  node: Node,
  free: FreeCapacity,
  filters = fitFilters,
): FitFilter | undefined {
  for (const filter of filters) if (!filter.check(service, node, free)) return filter;
  return undefined;
}

/** Filters whose verdict depends on replicas of the service itself: only nodes with such replicas can fail. */
export const ownFilters: readonly FitFilter[] = [isApart];
/** Filters that hold whether or not the node takes replicas now. */
export const lastingFilters = [
  ...fitFilters.filter(
    (filter) => ![isReady, takesReplicas, hasDiskSpace, hasPlace, canIsolate].includes(filter),
  ),
  isolationFilter(isolationProblemOf),
];
export const commonFilters = fitFilters.filter((filter) => !ownFilters.includes(filter));

/**
 * Services with the same key get the same results from the common filters, so it must include every field
 * that they read.
 */
export const fitKey = ({ metadata, spec, status }: Asking): string =>
  JSON.stringify([
    spec.runtime,
    spec.runtimeVersion,
    spec.ports,
    spec.resources,
    spec.placement,
    spec.everyNode,
    spec.devices,
    spec.container?.lan,
    requiredPaths(spec),
    status?.pushedImage,
    isJob({ metadata, spec }),
    (spec.volumes ?? spec.app ?? imageSettingsOf(spec)?.disk) && metadata.name,
    demandingFields(spec),
    isPortless(spec),
  ]);

/** Every filter's verdict on one more replica of `service` on `node`. */
export function checkFit(service: Asking, node: Node, free: FreeCapacity): readonly FitVerdict[] {
  const asked = fitFilters.filter((filter) => filter.concerns?.(service, node) ?? true);
  return asked.map((filter) => {
    const passed = filter.check(service, node, free);
    const remedy = passed ? undefined : filter.remedy?.(service, node);
    const verdict = { filter: filter.name, passed, detail: filter.detail(service, node, free) };
    return remedy === undefined ? verdict : Object.assign(verdict, { remedy });
  });
}

/** The resources that the assignments of a node reserve. */
export function allocated(assignments: Iterable<Assignment>): Resources {
  let milliCpu = 0;
  let memory = 0;
  for (const assignment of assignments) {
    if (!isReserving(assignment)) continue;
    milliCpu += milli(assignment.spec.workload.resources.cpu);
    memory += assignment.spec.workload.resources.memory;
  }
  return { cpu: milliCpu / 1_000, memory };
}

const noPorts: ReadonlySet<number> = new Set();

export function freeCapacityOf(node: Node, assignments: readonly Assignment[]): FreeCapacity {
  const { cpu, memory } = node.status.capacity;
  const whole: FreeCapacity = {
    milliCpu: milli(cpu),
    memory,
    ports: noPorts,
    gpus: gpusOf(node),
    setBytes: modelLimits.agentSetBytesMax,
    services: [],
  };
  return freeBeside(whole, assignments);
}

/** `room` minus the reservations of `assignments`. */
export function freeBeside(free: FreeCapacity, assignments: readonly Assignment[]): FreeCapacity {
  let { milliCpu, memory, setBytes, gpus } = free;
  const taken: number[] = [];
  const services: string[] = [];
  for (const assignment of assignments) {
    const { workload, service } = assignment.spec;
    setBytes -= toldBytesOf(workload) + imageBytesOf(assignment);
    if (!isReserving(assignment)) continue;
    milliCpu -= milli(workload.resources.cpu);
    memory -= workload.resources.memory;
    for (const { port } of workload.ports) if (port !== undefined) taken.push(port);
    const { ports } = assignment.status;
    for (const name in ports) taken.push(ports[name] as number);
    gpus = gpusBeside(gpus, assignment);
    services.push(service);
  }
  const ports = taken.length === 0 ? free.ports : new Set([...free.ports, ...taken]);
  return { milliCpu, memory, ports, gpus, setBytes, services: free.services.concat(services) };
}

/** `room` after one replica of `service` is placed. */
export function freeWith(free: FreeCapacity, { metadata, spec }: Asking): FreeCapacity {
  const fixed = fixedPorts(spec);
  return {
    milliCpu: free.milliCpu - milli(spec.resources.cpu),
    memory: free.memory - spec.resources.memory,
    ports: fixed.length === 0 ? free.ports : new Set([...free.ports, ...fixed]),
    gpus: gpusWith(free.gpus, spec),
    setBytes: free.setBytes - toldBytesOf(spec),
    services: spec.placement.apart === true ? [...free.services, metadata.name] : free.services,
  };
}

/** `room` after `assignment` is removed. */
export function freeWithout(free: FreeCapacity, assignment: Assignment): FreeCapacity {
  const setBytes = free.setBytes + toldBytesOf(assignment.spec.workload) + imageBytesOf(assignment);
  if (!isReserving(assignment)) return { ...free, setBytes };
  const { resources } = assignment.spec.workload;
  const freed = portsOf(assignment);
  const at = free.services.indexOf(assignment.spec.service);
  return {
    milliCpu: free.milliCpu + milli(resources.cpu),
    memory: free.memory + resources.memory,
    ports: new Set([...free.ports].filter((port) => !freed.includes(port))),
    gpus: gpusWithout(free.gpus, assignment),
    setBytes,
    services: free.services.filter((_, position) => position !== at),
  };
}

/** Size of an assignment's names and numbers, in addition to its workload. */
const aboutBytes = 512;

/** Size of the sealed key of one mount with files. */
const fileKeyBytes = 512;

const toldBytesOf = (workload: ServiceSpec | Workload): number =>
  specBytesOf(workload) +
  aboutBytes +
  fileKeyBytes * (workload.mountedFiles?.length ?? 0) +
  // Unknown before the replica is placed.
  ('usedSecrets' in workload ? (workload.usedSecrets?.bytes ?? 0) : 0);

/** Size of the digest and the length of one layer. */
const layerBytes = 112;

const imageBytesOf = ({ spec }: Assignment): number => (spec.storedImage?.layers.length ?? 0) * layerBytes;

export function portsOf({ spec, status }: Assignment): number[] {
  return [...fixedPorts(spec.workload), ...Object.values(status.ports)];
}

function fixedPorts({ ports }: Pick<ServiceSpec, 'ports'>): number[] {
  return ports.map(({ port }) => port).filter((port) => port !== undefined);
}
