// Facts about a replica, read from its assignment. Apply, the controllers, the CLI and the terminal UI all use these functions, so
// that they agree.

import type { Assignment, Service, ServiceSpec } from '../objects.ts';

/** Its program ended, and its policy does not start it again: it keeps its slot, but reserves nothing. */
export function isEnded({ spec, status }: Assignment): boolean {
  if (status.state === 'exited') return spec.workload.restart !== 'always' && status.reason !== 'ISOLATED';
  if (status.state === 'failed') return spec.workload.restart === 'never';
  return false;
}

/** Its program ended by itself with success, and is not started again. */
export function isCompleted(assignment: Assignment): boolean {
  const { state, reason } = assignment.status;
  return state === 'exited' && reason !== 'STOPPED' && isEnded(assignment);
}

/** Its program runs at most once, and nothing tells whether it ended, or how. So nothing replaces it. */
export function isUnknown({ spec, status }: Assignment): boolean {
  if (spec.workload.restart !== 'never' || spec.held === true) return false;
  return status.state === 'lost' || (status.state === 'failed' && status.reason === 'EXIT_UNKNOWN');
}

/** Its agent prepares it, but does not start it (src/server/control/services/handover.ts). */
export const isHeld = ({ spec }: Assignment): boolean => spec.held === true;

/** Its agent has not started it yet, and its message says what it waits for. */
export const isWaiting = ({ reason }: Pick<Assignment['status'], 'reason'>): boolean =>
  reason === ('WAITING' satisfies ReplicaReason);

export type ShownState = Assignment['status']['state'] | 'unknown' | 'unready';

/**
 * The state of a replica as people read it. One whose process runs is `starting` until it is ready for the first time, and `unready` if
 * it should be ready and is not.
 */
export function shownState(assignment: Assignment): ShownState {
  const { state, ready, reason } = assignment.status;
  if (isUnknown(assignment)) return 'unknown';
  if (state !== 'running' || ready !== false || !isLive(assignment)) return state;
  return reason === undefined ? 'starting' : 'unready';
}

/** What a replica says of itself; of a lost one that runs at most once, also what to do. */
export function messageOfReplica(assignment: Assignment): string {
  const { spec, status } = assignment;
  if (status.state !== 'lost' || !isUnknown(assignment)) return status.message ?? '';
  if (spec.workload.run !== undefined)
    return `node ${spec.node} is down: bring it back to learn how the attempt ended`;
  return `node ${spec.node} is down, and the program runs only once: bring the node back to learn how it ended, or run \`orion restart ${spec.service}\` to run it again`;
}

/** It is wanted, and on a node that is not given up. Unless another one replaces it, it holds its slot (`holdsSlot`). */
export function isLive({ spec, status }: Assignment): boolean {
  return spec.desired === 'running' && status.state !== 'lost';
}

/**
 * It is wanted, and serves. Every judgement of readiness begins here: the status of services, rollouts and clients. Whether its node
 * is ready, too, stands in the node.
 */
export const isReady = (assignment: Assignment): boolean =>
  isLive(assignment) && assignment.status.state === 'running' && assignment.status.ready !== false;

/**
 * The controllers start no other replica in its slot (service uid, revision, index): it is live, or runs at most once and may have
 * run. Once another one replaces it, the slot is that one's.
 */
export const holdsSlot = (assignment: Assignment): boolean =>
  assignment.spec.successor === undefined &&
  (isLive(assignment) || (assignment.spec.desired === 'running' && isUnknown(assignment)));

/** Its node keeps cpu, memory and ports for it: also while it is being stopped, until its end was reported. */
export function isReserving(assignment: Assignment): boolean {
  return assignment.status.state !== 'lost' && !isEnded(assignment);
}

/** Replicas take the room of services with a lower one. */
export const priorityOf = (service: Pick<Service, 'spec'> | undefined): number => service?.spec.priority ?? 0;

/** The part of a service's spec that its replicas run. A change of it, and of nothing else, is a new revision. */
export function workloadOf(spec: ServiceSpec): Omit<ServiceSpec, AroundWorkload> {
  const {
    replicas: _replicas,
    everyNode: _everyNode,
    placement: _placement,
    health: _health,
    onIsolation: _onIsolation,
    dependsOn: _dependsOn,
    rollout: _rollout,
    priority: _priority,
    hooks: _hooks,
    publish: _publish,
    scale: _scale,
    stopped: _stopped,
    ...workload
  } = spec;
  return workload;
}

type AroundWorkload =
  | 'replicas'
  | 'everyNode'
  | 'placement'
  | 'health'
  | 'onIsolation'
  | 'dependsOn'
  | 'rollout'
  | 'priority'
  | 'hooks'
  | 'publish'
  | 'scale'
  | 'stopped';

/**
 * Why a replica ended or did not start: `status.reason` of an assignment. `cause` says where the remedy lies. A fault of
 * the node may be absent on another node; a fault of the program follows it everywhere.
 */
const replicaReasons = {
  /** It ended because the cluster asked it to. */
  STOPPED: { cause: 'request' },
  /** Its agent stopped it for `onIsolation: stop`, and starts it again once the leader answers. */
  ISOLATED: { cause: 'request' },
  /** Its program ended with exit code 0. */
  COMPLETED: { cause: 'program' },
  /** Its program ended with another exit code, or was killed. */
  CRASHED: { cause: 'program' },
  /** Its program ended several times in quick succession. */
  CRASH_LOOP: { cause: 'program' },
  /** It needed more memory than it may use, or than its machine had; the message has the figures. */
  OOM: { cause: 'program' },
  /** Its program ended, and nothing recorded how: the machine lost power, for example. */
  EXIT_UNKNOWN: { cause: 'program' },
  /** It failed its live check, and is started again; the message names the check and its last answer. */
  UNHEALTHY: { cause: 'program' },
  /** An attempt of a job exceeded `timeoutSeconds`. */
  TIMED_OUT: { cause: 'program' },
  /** An attempt of a job was not started, because `startWithinSeconds` had passed. */
  TOO_LATE: { cause: 'request' },
  /** Its start takes long; the message says what it waits for. */
  WAITING: { cause: 'request' },
  /** It runs, but does not pass its ready check. */
  NOT_READY: { cause: 'program' },
  /** Another process listens on a port that it needs; the message names that process. */
  PORT_IN_USE: { cause: 'node' },
  /** A setting could not be written to its file: the directory is missing or not writable, for example. */
  FILE_FAILED: { cause: 'node' },
  /** Its working directory, its program, its script or their interpreter is missing on the node, or cannot be executed there. */
  SPAWN_FAILED: { cause: 'node' },
  /** Its files could not be fetched, unpacked or built; the message has the last lines of the build. */
  SOURCE_FAILED: { cause: 'node' },
  /** The image of its container could not be fetched; the message says why. */
  IMAGE_FAILED: { cause: 'node' },
  /** What runs before its start (`hooks.beforeStart`) has failed; the message has its last lines. */
  HOOK_FAILED: { cause: 'program' },
  /** The agent cannot save its set of assignments, and so starts nothing new: its disk is full, for example. */
  SET_NOT_SAVED: { cause: 'node' },
  /** The leader gave the node up; no agent reported this. */
  NODE_DOWN: { cause: 'node' },
} as const satisfies Record<string, { readonly cause: 'request' | 'program' | 'node' }>;

export type ReplicaReason = keyof typeof replicaReasons;

/** True for a replica that cannot run for a reason of its node: another node may run it. */
export const isFaultOfNode = ({ status }: Assignment): boolean =>
  status.state === 'failed' && isReasonOfNode(status.reason);

export const isReasonOfNode = (reason = ''): boolean =>
  Object.hasOwn(replicaReasons, reason) && replicaReasons[reason as ReplicaReason].cause === 'node';

/** In the message of a replica that ended, between how it ended and the end of its output. */
export const lastLinesHeading = '; it wrote last:\n';
