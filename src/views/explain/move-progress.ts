// Derives the progress of a replica's move from the assignments.

import { OrionError } from '../../lib/errors.ts';
import type { Assignment, Service } from '../../model/objects.ts';
import { resultOf } from '../../model/services/progress.ts';
import { isLive } from '../../model/services/replica.ts';
import { hasFailed } from '../../model/services/rollout.ts';
import { isFailedTrial, trialFailure, trialsOn } from '../../model/services/trials.ts';
import type { PlannedMove } from '../../protocol/api/rebalance.ts';

/** Whether the move is complete. Throws CONFLICT if it has failed. `services` are needed only for an app. */
export function hasMoved(
  move: PlannedMove,
  services: readonly Service[],
  assignments: readonly Assignment[],
): boolean {
  if (move.app !== undefined) return hasAppMoved(move, services, assignments);
  const candidates = assignments.filter((one) => isReplacement(move, one));
  assertReplacement(move, candidates.find(isLive) ?? candidates[0]);
  return assignments.every(({ metadata }) => metadata.name !== move.assignment);
}

const isReplacement = (
  { service, index, to, assignment }: PlannedMove,
  { metadata, spec }: Assignment,
): boolean =>
  spec.service === service && spec.index === index && spec.node === to && metadata.name !== assignment;

/** Throws CONFLICT if the replacement has failed or disappeared. One that is lost leaves the old replica in place (U2 of succession.ts). */
function assertReplacement({ assignment, to }: PlannedMove, replacement: Assignment | undefined): void {
  const isLost = replacement?.status.state === 'lost';
  if (replacement !== undefined && !isLost && !hasFailed(replacement)) return;
  const why = isLost ? 'that node is down' : (replacement?.status.reason ?? 'it was stopped');
  throw new OrionError('CONFLICT', `The replacement of ${assignment} on ${to} is not running: ${why}.`);
}

const trialsOf = ({ app, to }: PlannedMove, assignments: readonly Assignment[]): readonly Assignment[] =>
  trialsOn(to, assignments).filter(({ spec }) => spec.workload.app === app);

/** Whether the target of an app is being prepared, or its replicas have been asked to stop. */
const hasAppMoveBegun = (move: PlannedMove, assignments: readonly Assignment[]): boolean =>
  trialsOf(move, assignments).length > 0 ||
  !assignments.some((one) => one.metadata.name === move.assignment && isLive(one));

/** Whether the move of an app is complete. Throws CONFLICT if a member or a trial has failed, or the app stays or has gone elsewhere. */
function hasAppMoved(
  move: PlannedMove,
  services: readonly Service[],
  assignments: readonly Assignment[],
): boolean {
  const { app, from, to, assignment } = move;
  const trial = trialsOf(move, assignments).find(isFailedTrial);
  if (trial !== undefined || !hasAppMoveBegun(move, assignments)) {
    const cause =
      trial === undefined
        ? `it has changed, or no longer fits ${to}`
        : `${trialFailure(trial)}; \`orion node cordon ${to}\` cancels it`;
    throw new OrionError('CONFLICT', `The app ${app} keeps running on ${from}: ${cause}.`);
  }
  if (assignments.some(({ metadata }) => metadata.name === assignment)) return false;
  const members = services.filter(({ spec }) => spec.app === app && spec.stopped !== true);
  const failed = members.find(({ status }) => resultOf(status.conditions) === 'failed');
  if (failed === undefined && members.some(({ status }) => status.appNode?.name === to))
    return members.every(({ status }) =>
      status.conditions.some((one) => one.type === 'Available' && one.status === 'True'),
    );
  const why = failed === undefined ? 'it has left that node' : `see \`orion why ${failed.metadata.name}\``;
  throw new OrionError('CONFLICT', `The app ${app} is not running on ${to}: ${why}.`);
}
