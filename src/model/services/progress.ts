// The reasons and messages of a rollout: the Progressing condition of a service, and the result of its revisions. The
// reconciler uses them to report progress, and apply to start revisions and record their outcome.

import type { ConditionUpdate } from '../conditions.ts';
import type { Condition, Setback } from '../metadata.ts';
import type { Service } from '../objects.ts';
import type { RevisionRow } from '../records.ts';

export const progressingType = 'Progressing';

export const conditionOf = ({ status }: Service, type: string): Condition | undefined =>
  status.conditions.find((one) => one.type === type);

/** Set by the entry that begins a revision, because the previous condition described another revision. */
export function rollingOut(revision: number): ConditionUpdate {
  const message = `replicas of revision ${revision} are being started`;
  return { type: progressingType, status: 'True', reason: 'RollingOut', message };
}

export function rolledOut(revision: number): ConditionUpdate {
  const message = `every replica is of revision ${revision}`;
  return { type: progressingType, status: 'True', reason: 'Complete', message };
}

/** The reason of both Progressing and Available while a service is stopped. */
export const stoppedReason = 'Stopped';

/** An unfinished rollout resumes when the service is started. */
export function stoppedAs(name: string): ConditionUpdate {
  const message = `it is stopped: \`orion start ${name}\` runs it again`;
  return { type: progressingType, status: 'True', reason: stoppedReason, message };
}

/** The condition of a service while the hold `title` keeps it stopped. */
export function suspendedBy(title: string): ConditionUpdate {
  return { type: progressingType, status: 'True', reason: stoppedReason, message: `it waits for ${title}` };
}

/** The condition of a revision that reverts a failed one. It stays until a user changes the service. */
export function revertOf(
  { reverts = 0, repeats = 0 }: RevisionRow,
  { isComplete, why }: { readonly isComplete: boolean; readonly why: Setback },
): ConditionUpdate {
  const how = isComplete ? 'was reverted' : 'is being reverted';
  return {
    type: progressingType,
    status: 'False',
    reason: isComplete ? reverted : reverting,
    message: `revision ${reverts} ${how} to revision ${repeats}: ${why.message}`,
    ...(why.cause && { cause: why.cause }),
  };
}

const reverting = 'Reverting';
const reverted = 'Reverted';

/**
 * Whether a Progressing condition describes a failure of the previous revision rather than the current one.
 */
export const isRevert = ({ reason }: Pick<Condition, 'reason'>): boolean =>
  reason === reverting || reason === reverted;

/** The result of the current revision according to `conditions`. Undefined if they do not describe it. */
export function resultOf(
  conditions: readonly Pick<Condition, 'type' | 'status' | 'reason'>[],
): Exclude<RevisionRow['result'], 'superseded'> | undefined {
  const said = conditions.find(({ type }) => type === progressingType);
  if (said === undefined) return undefined;
  if (said.status === 'False' && !isRevert(said)) return 'failed';
  return said.reason === 'Complete' || said.reason === reverted ? 'complete' : 'progressing';
}
