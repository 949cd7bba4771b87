// Derives the progress of a replica's move from the assignments.

import { OrionError } from '../../lib/errors.ts';
import type { Assignment, Service } from '../../model/objects.ts';
import { resultOf } from '../../model/services/progress.ts';
import { hasFailed } from '../../model/services/rollout.ts';
import type { PlannedMove } from '../../protocol/api/rebalance.ts';

export const isReplacement = (
  { service, index, to, assignment }: PlannedMove,
  { metadata, spec }: Assignment,
): boolean =>
  spec.service === service && spec.index === index && spec.node === to && metadata.name !== assignment;

/** Throws CONFLICT if the replacement has failed or disappeared. */
export function assertReplacement(
  { assignment, to }: PlannedMove,
  replacement: Assignment | undefined,
): void {
  if (replacement !== undefined && !hasFailed(replacement)) return;
  const why = replacement?.status.reason ?? 'it was stopped';
  throw new OrionError('CONFLICT', `The replacement of ${assignment} on ${to} is not running: ${why}.`);
}

/** Whether the move of an app is complete. Throws CONFLICT if a member has failed, or the app has gone elsewhere. */
export function hasAppMoved(
  { app, to, assignment }: PlannedMove,
  services: readonly Service[],
  assignments: readonly Assignment[],
): boolean {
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
