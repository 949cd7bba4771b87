// Facts about a node that is maintained. Apply, the controllers, the CLI and the terminal UI all use these functions.

import type { Condition } from '../metadata.ts';
import type { Node, NodeState, Service } from '../objects.ts';
import { isWitness, workersOf } from './witness.ts';

/** The node condition that reports the progress of a drain. */
export const drainedType = 'Drained';

/** Its reason while the drain cannot go on by itself. */
export const blockedReason = 'Blocked';

const partSeparator = '; ';

/** The message of that condition. `parts`: the remaining replicas, then the obstacles. */
export const drainMessageOf = (parts: readonly string[]): string =>
  parts.map((part) => part.replaceAll(partSeparator, ', ')).join(partSeparator);

/** The parts of {@link drainMessageOf}. */
export const partsOfDrain = (message: string): readonly string[] => message.split(partSeparator);

/** The condition of a node whose proxy cannot serve something. Otherwise there is none. */
export const proxyType = 'Proxy';

/** The condition of a node whose disk is full. Otherwise there is none. */
export const diskSpaceType = 'DiskSpace';

export const diskProblem = ({ status }: Node): string | undefined =>
  status.conditions.find(({ type }) => type === diskSpaceType)?.message;

/** The condition of a node with a port that other nodes cannot reach, or that cannot reach a peer. Otherwise there is none. */
export const reachableType = 'Reachable';

export const blockedPorts = ({ status }: Node): Condition | undefined =>
  status.conditions.find(({ type }) => type === reachableType);

/** The condition of a node on which the original containers of an adopted app run. Otherwise there is none. */
export const originalsType = 'Originals';

export const runningOriginals = ({ status }: Node): string | undefined =>
  status.conditions.find(({ type }) => type === originalsType)?.message;

/**
 * Whether the user and the agent allow new replicas of `service` on the node. A service with `everyNode` also
 * runs on nodes that take no others.
 */
export const isSchedulable = (node: Node, service: Candidate): boolean =>
  !isWitness(node) &&
  node.status.leaving !== true &&
  (node.spec.schedulable !== false || service.spec.everyNode === true || mayResume(node, service));

type Candidate = Pick<Service, 'metadata' | 'spec'> & Partial<Pick<Service, 'status'>>;

/** Whether a hold has stopped the service, so that it may start on this node despite its cordon (src/server/state/apply/suspension.ts). */
const mayResume = (node: Node, { metadata, spec, status }: Candidate): boolean =>
  status?.resumesOn?.includes(node.metadata.name) === true ||
  ((spec.volumes ?? spec.app) !== undefined && node.status.resumable?.includes(metadata.name) === true);

export type ShownNodeState = NodeState | 'leaving' | 'cordoned' | 'draining' | 'drained';

/** The state of a node as shown to users. */
export function shownNodeState({ spec, status }: Node): ShownNodeState {
  if (status.state !== 'ready') return status.state;
  if (status.leaving === true) return 'leaving';
  if (spec.drain !== undefined) {
    const drained = status.conditions.find(({ type }) => type === drainedType);
    return drained?.status === 'True' ? 'drained' : 'draining';
  }
  return spec.schedulable === false ? 'cordoned' : 'ready';
}

/** Whether the node is up, and takes new work. */
export const isOpenNode = (node: Node): boolean => !isWitness(node) && shownNodeState(node) === 'ready';

/** True while there are no nodes, because the first may have one. */
export const mayHaveEngine = (nodes: readonly Node[]): boolean =>
  nodes.length === 0 || workersOf(nodes).some(({ status }) => status.runtimes.includes('container'));

/** Whether it is drained so that its machine can be switched off. One that becomes a witness stays on. */
export const isInMaintenance = (node: Pick<Node, 'spec'> | undefined): boolean =>
  node?.spec.drain !== undefined && node.spec.drain.forWitness !== true;
