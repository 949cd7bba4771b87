// Derives the progress of a replica's move from the assignments.

import { OrionError } from '../../lib/errors.ts';
import type { Assignment } from '../../model/objects.ts';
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
