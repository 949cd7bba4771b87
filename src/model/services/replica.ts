// Facts about a replica, read from its assignment. Apply, the controllers, the CLI and the terminal UI all use these functions, so
// that they agree.

import type { Assignment, Node, Service, ServiceSpec, Workload } from '../objects.ts';

/** Its program exited and will not be restarted. It keeps its slot, but reserves nothing. */
export function isEnded({ spec, status }: Assignment): boolean {
  if (status.state === 'exited') return spec.workload.restart !== 'always' && status.reason !== 'ISOLATED';
  if (status.state !== 'failed') return false;
  return (
    spec.workload.restart === 'never' || status.reason === 'EXITED' || isFinalCrash(spec.workload, status)
  );
}

/** With `container.retry: false`, a program that fails by itself is not restarted. A status from 128 on stands for a signal. */
export const isFinalCrash = (
  { restart, container }: Pick<Workload, 'restart' | 'container'>,
  {
    reason,
    exitCode = 128,
  }: { readonly reason?: string | undefined; readonly exitCode?: number | undefined },
): boolean =>
  restart === 'on-failure' && container?.retry === false && reason === 'CRASHED' && exitCode < 128;

/** Its program exited successfully by itself and will not be restarted. */
export function isCompleted(assignment: Assignment): boolean {
  const { state, reason } = assignment.status;
  return state === 'exited' && reason !== 'STOPPED' && isEnded(assignment);
}

/** Its program runs, if only for a moment so far, or has run and was not stopped. */
export const hasRun = ({ status: { state, pid, restarts, exitCode, reason } }: Assignment): boolean =>
  state === 'running' ||
  (state === 'starting' && pid !== undefined) ||
  (reason !== 'STOPPED' && (restarts > 0 || exitCode !== undefined));

/** Its agent has stopped it, as in a shutdown, and it may run again. */
export const isInterrupted = ({ spec, status }: Assignment): boolean =>
  status.reason === 'STOPPED' && spec.workload.restart !== 'never';

/** Its program runs at most once and its result is unknown, so it is not replaced. */
export function isUnknown({ spec, status }: Assignment): boolean {
  if (spec.workload.restart !== 'never' || spec.held === true) return false;
  return status.state === 'lost' || (status.state === 'failed' && status.reason === 'EXIT_UNKNOWN');
}

/** Its agent prepares it, but does not start it (src/server/control/services/handover.ts). */
export const isHeld = ({ spec }: Assignment): boolean => spec.held === true;

/** It runs or will run, and has not been asked to stop. */
export const isActiveReplica = (replica: Assignment): boolean =>
  isLive(replica) && isReserving(replica) && replica.spec.evicted !== true;

/** It is held, and only prepares the target of a move (trials.ts). */
export const isTrial = ({ spec }: Assignment): boolean => spec.trial !== undefined;

/** Its agent has not started it yet. The message gives the reason. */
export const isWaiting = ({ reason }: Pick<Assignment['status'], 'reason'>): boolean =>
  reason === ('WAITING' satisfies ReplicaReason);

export type ShownState = Assignment['status']['state'] | 'unknown' | 'unready';

/**
 * The state of a replica as shown to users. A running replica is `starting` until it is first ready, and
 * `unready` if it should be ready but is not.
 */
export function shownState(assignment: Assignment): ShownState {
  const { state, ready, reason } = assignment.status;
  if (isUnknown(assignment)) return 'unknown';
  if (state !== 'running' || ready !== false || !isLive(assignment)) return state;
  return reason === undefined ? 'starting' : 'unready';
}

/** The status message of a replica. For a lost at-most-once replica it includes a hint. */
export function messageOfReplica(assignment: Assignment): string {
  const { spec, status } = assignment;
  if (status.state !== 'lost' || !isUnknown(assignment)) return status.message ?? '';
  if (spec.workload.run !== undefined)
    return `node ${spec.node} is down: bring it back to learn how the attempt ended`;
  return `node ${spec.node} is down, and the program runs only once: bring the node back to learn how it ended, or run \`orion restart ${spec.service}\` to run it again`;
}

/**
 * It is desired, is no trial, and its node is not down. It holds its slot unless another replica replaces it (`holdsSlot`).
 */
export function isLive({ spec, status }: Assignment): boolean {
  return spec.desired === 'running' && status.state !== 'lost' && spec.trial === undefined;
}

/**
 * It is desired and serving. This is the definition of readiness for service status, rollouts and clients. It
 * does not include whether the node is ready.
 */
export const isReady = (assignment: Assignment): boolean =>
  isLive(assignment) && assignment.status.state === 'running' && assignment.status.ready !== false;

/** It is ready, and so is `node`, on which it runs. */
export const isServing = (assignment: Assignment, node: Node | undefined): boolean =>
  isReady(assignment) && node?.status.state === 'ready';

/** It serves and has never crashed, or has completed. */
export const isWorking = (assignment: Assignment, node: Node | undefined): boolean =>
  (isServing(assignment, node) && assignment.status.restarts === 0) || isCompleted(assignment);

/** It is ready, or fails its ready check after its start period or first success, as an overloaded replica does. */
export function isPastStartup(assignment: Assignment): boolean {
  const { state, ready, reason } = assignment.status;
  return isLive(assignment) && state === 'running' && (ready !== false || reason === 'NOT_READY');
}

/**
 * The controllers start no other replica in its slot (service uid, revision, index): it is live, or runs at
 * most once and may have run. A successor takes over the slot.
 */
export const holdsSlot = (assignment: Assignment): boolean =>
  assignment.spec.successor === undefined &&
  (isLive(assignment) || (assignment.spec.desired === 'running' && isUnknown(assignment)));

/**
 * Its node reserves CPU, memory and ports for it. That includes a stopping replica, until its exit is
 * reported.
 */
export function isReserving(assignment: Assignment): boolean {
  return assignment.status.state !== 'lost' && !isEnded(assignment) && !isTrial(assignment);
}

/** Replicas preempt those of services with a lower priority. */
export const priorityOf = (service: Pick<Service, 'spec'> | undefined): number => service?.spec.priority ?? 0;

/** The part of a service's spec that its replicas run. Only a change to this part creates a new revision. */
export function workloadOf(
  spec: ServiceSpec,
): Omit<ServiceSpec, AroundWorkload> & Pick<Workload, 'servesModel'> {
  const {
    replicas: _replicas,
    everyNode: _everyNode,
    placement: _placement,
    health: _health,
    onIsolation: _onIsolation,
    dependsOn: _dependsOn,
    waitFor: _waitFor,
    restartWith: _restartWith,
    rollout: _rollout,
    priority: _priority,
    hooks: _hooks,
    publish: _publish,
    networks: _networks,
    reachable: _reachable,
    scale: _scale,
    metrics: _metrics,
    stopped: _stopped,
    imageVolumes: _imageVolumes,
    update: _update,
    model,
    ...workload
  } = spec;
  return model === undefined ? workload : { ...workload, servesModel: true };
}

type AroundWorkload =
  | 'replicas'
  | 'everyNode'
  | 'placement'
  | 'health'
  | 'onIsolation'
  | 'dependsOn'
  | 'waitFor'
  | 'restartWith'
  | 'rollout'
  | 'priority'
  | 'hooks'
  | 'publish'
  | 'networks'
  | 'reachable'
  | 'scale'
  | 'metrics'
  | 'model'
  | 'imageVolumes'
  | 'update'
  | 'stopped';

/**
 * Why a replica exited or did not start: `status.reason` of an assignment. `cause` shows where to fix it: a
 * node fault may not occur on another node, but a program fault occurs everywhere.
 */
export const replicaReasons = {
  /** It was stopped at the cluster's request. */
  STOPPED: { cause: 'request' },
  /** Its agent stopped it for `onIsolation: stop`, and restarts it once the leader is reachable. */
  ISOLATED: { cause: 'request' },
  /** Its program exited with status 0. */
  COMPLETED: { cause: 'program' },
  /** A server of a Compose file exited with status 0, and is not restarted. Agents report COMPLETED. */
  EXITED: { cause: 'program' },
  /** Its program exited with another status, or was killed. */
  CRASHED: { cause: 'program' },
  /** Its program exited several times in quick succession. */
  CRASH_LOOP: { cause: 'program' },
  /** It exceeded its memory limit or the machine's memory. The message has the numbers. */
  OOM: { cause: 'program' },
  /** Its program exited without a recorded status, such as after a power loss. */
  EXIT_UNKNOWN: { cause: 'program' },
  /** It failed its live check and is restarted. The message names the check and its last result. */
  UNHEALTHY: { cause: 'program' },
  /** An attempt of a job exceeded `timeoutSeconds`. */
  TIMED_OUT: { cause: 'program' },
  /** An attempt of a job exited with status 0, but its output is too large or cannot be read. */
  OUTPUT_FAILED: { cause: 'program' },
  /** An attempt of a job was not started, because `startWithinSeconds` had passed. */
  TOO_LATE: { cause: 'request' },
  /** Its start is slow. The message gives the reason. */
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
  /** A named file could not be downloaded or copied. The message gives the reason. */
  FETCH_FAILED: { cause: 'node' },
  /** The image of its container could not be pulled. The message gives the reason. */
  IMAGE_FAILED: { cause: 'node' },
  /** Its Dockerfile could not be built. The message has the last lines of the build. */
  BUILD_FAILED: { cause: 'program' },
  /** A volume that it mounts is not on the node as the cluster recorded it. No other node has it either. */
  VOLUME_MISSING: { cause: 'program' },
  /** The data of its volumes could not be kept before its rollout: the disk is full, for example. */
  KEEP_FAILED: { cause: 'program' },
  /** `hooks.beforeStart` failed. The message has its last lines. */
  HOOK_FAILED: { cause: 'program' },
  /** The agent cannot save its set of assignments, and so starts nothing new: its disk is full, for example. */
  SET_NOT_SAVED: { cause: 'node' },
  /** The leader marked the node down. Agents never report this reason. */
  NODE_DOWN: { cause: 'node' },
} as const satisfies Record<string, { readonly cause: 'request' | 'program' | 'node' }>;

export type ReplicaReason = keyof typeof replicaReasons;

/** The agent detects these failures while the program still runs. */
export const isDetected = (reason: string | undefined): boolean =>
  reason === 'NOT_READY' || reason === 'UNHEALTHY' || reason === 'OOM';

/** True for a replica with a node-related failure, which may succeed on another node. */
export const isFaultOfNode = ({ status }: Assignment): boolean =>
  status.state === 'failed' && isReasonOfNode(status.reason);

export const isReplicaReason = (reason = ''): reason is ReplicaReason =>
  Object.hasOwn(replicaReasons, reason);

export const isReasonOfNode = (reason = ''): boolean =>
  isReplicaReason(reason) && replicaReasons[reason].cause === 'node';

/** In the message of an exited replica, separates the exit description from its last lines of output. */
export const lastLinesHeading = '; it wrote last:\n';

/** Begins the message of a replica that was restarted after repeated failures. The last reason and message follow. */
export const restartedPrefix = 'restarted after ';

/** In the message of a running replica, begins a line about something that its node could not do as asked. */
export const warningPrefix = 'warning: ';

/** Begins the message of a replica that is unready because of the routes or the firewall of its node. The message has its own hint. */
export const networkFaultPrefix = 'network: ';
