// The progress of a service's rollout, derived from its conditions and assignments.
//
// R1. A rollout is waiting until a controller has seen the spec.
// R2. A single crash is not a failure, since the agent retries. A replica has failed if it crashes repeatedly, cannot
//     start, must not be restarted, or runs at most once and has an unknown outcome.
// R3. Only the Progressing condition decides whether a rollout has failed. The result of the revision is recorded from
//     it, so all readers see a failure at the same time.

import { appNameOf } from '../apps.ts';
import type { Assignment, Node, Service } from '../objects.ts';
import { indexesOf, isAskedFor } from '../scheduling/every-node.ts';
import { isWitness } from '../scheduling/witness.ts';
import { isRevert } from './progress.ts';
import { holdsSlot, isEnded, isTrial, isUnknown, messageOfReplica } from './replica.ts';
import { isAsleep, sleepText } from './sleep.ts';

/** A replica of the current revision that does not run, and will not without intervention. */
export interface FailedReplica {
  readonly assignment: string;
  readonly index: number;
  readonly node: string;
  readonly reason: string;
  readonly exitCode: number | null;
  /** Its exit description and last lines of output. */
  readonly message: string;
}

export interface Rollout {
  readonly service: string;
  readonly revision: number;
  readonly state: 'waiting' | 'progressing' | 'complete' | 'failed';
  /** Desired replicas. */
  readonly desired: number;
  /** Of these, how many are of the current revision, running or not. */
  readonly updated: number;
  /** Of these, how many run, on nodes that are ready. */
  readonly ready: number;
  /** Remaining replicas of earlier revisions. */
  readonly old: number;
  /** The controllers' status message, in one sentence. */
  readonly message: string;
  readonly failed: readonly FailedReplica[];
  /** Why the reverted revision failed: a replica's message, with its last lines of output. */
  readonly reverted?: string;
  /** The command that goes back with the data, if a later image has run on it. */
  readonly undoWithData?: string;
  /** A later revision has run on the data of the last complete one. */
  readonly hasNewerData?: true;
}

/** `assignments` must include all with the service's name. Others are ignored. */
export function rolloutOf(service: Service, assignments: Iterable<Assignment>): Rollout {
  const { metadata, spec, status } = service;
  const own = [...assignments].filter((one) => one.spec.serviceUid === metadata.uid && !isTrial(one));
  const current = own.filter((one) => holdsSlot(one) && one.spec.revision === status.revision);
  const wanted = current.filter((one) => isAskedFor(service, one.spec));
  const failed = wanted.filter(hasFailed).map(failureOf);
  const undoWithData = undoWithDataOf(service);
  return {
    service: metadata.name,
    revision: status.revision,
    ...(spec.stopped === true ? stoppedState(own) : stateOf(service)),
    desired: indexesOf(service).length,
    updated: wanted.length,
    ready: status.ready,
    old: own.length - wanted.length,
    failed,
    ...(undoWithData !== undefined && { undoWithData }),
    ...(status.fallback?.hasNewerData === true && { hasNewerData: true }),
  };
}

/** The command that restores the images and the data from before a failed rollout. Undefined if no later image has run on volumes, and no update has failed. */
export function undoWithDataOf(service: Service): string | undefined {
  const { appRevision } = service.status.fallback ?? {};
  const command = `orion rollout undo app/${appNameOf(service)} --with-data`;
  if (appRevision !== undefined) return `${command} --to-revision ${appRevision}`;
  return service.status.update?.result?.outcome === 'failed' && service.status.fallback === undefined
    ? command
    : undefined;
}

/** Complete once no replica runs on a node that is not down. */
function stoppedState(own: readonly Assignment[]): Pick<Rollout, 'state' | 'message'> {
  return own.every(({ status }) => status.state === 'lost')
    ? { state: 'complete', message: 'it is stopped' }
    : { state: 'progressing', message: 'its replicas are being stopped' };
}

function stateOf(service: Service): Pick<Rollout, 'state' | 'message' | 'reverted'> {
  const { metadata, spec, status } = service;
  if (status.observedGeneration < metadata.generation) {
    return { state: 'waiting', message: 'no controller has looked at it yet' }; // R1
  }
  const said = (type: string): Service['status']['conditions'][number] | undefined =>
    status.conditions.find((condition) => condition.type === type);
  const progressing = said('Progressing');
  const message = progressing?.message.split('\n')[0] ?? '';
  if (progressing?.status === 'False') {
    return { state: 'failed', message, ...(isRevert(progressing) && { reverted: progressing.message }) }; // R3
  }
  if (progressing?.reason === 'Complete') {
    return { state: 'complete', message: isAsleep(spec) ? sleepText(spec) : message };
  }
  const placed = said('Placed');
  return { state: 'progressing', message: placed?.status === 'False' ? placed.message : message };
}

/** A single crash is not a failure, since the agent retries (R2). */
export function hasFailed(assignment: Assignment): boolean {
  const { state, reason = '' } = assignment.status;
  if (isUnknown(assignment)) return true;
  return state === 'failed' && (isEnded(assignment) || !['CRASHED', 'EXIT_UNKNOWN'].includes(reason));
}

function failureOf(assignment: Assignment): FailedReplica {
  const { metadata, spec, status } = assignment;
  return {
    assignment: metadata.name,
    index: spec.index,
    node: spec.node,
    reason: status.reason ?? 'FAILED',
    exitCode: status.exitCode ?? null,
    message: messageOfReplica(assignment),
  };
}

/** The first service with ports makes the agents start their proxies. */
export const isProxyStarting = ({ spec, status: { state, proxy } }: Node): boolean =>
  state === 'ready' && !isWitness({ spec }) && proxy?.port === undefined && proxy?.problems === undefined;
