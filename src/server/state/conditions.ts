// The conditions of an object, sorted by type, each with the time of its last transition.

import type { ConditionUpdate } from '../../model/conditions.ts';
import type { Condition } from '../../model/metadata.ts';
import { byCodeUnits } from './row.ts';
import { same } from './same.ts';

/**
 * `conditions` with `updates` replaced or added by type. An unchanged status keeps its `lastTransitionTime`.
 */
export function withConditions(
  conditions: Condition[],
  updates: readonly ConditionUpdate[],
  time: string,
): Condition[] {
  // Share the unchanged array between versions of an object: the change window keeps thousands of them.
  if (updates.every((update) => conditions.some((one) => matches(one, update)))) return conditions;
  const byType = new Map(conditions.map((condition) => [condition.type, condition]));
  for (const { type, status, reason, message, cause } of updates) {
    const before = byType.get(type);
    const lastTransitionTime = before?.status === status ? before.lastTransitionTime : time;
    // Most have no cause, and avoid the spread, for which V8 would create a hidden class per condition.
    const condition = { type, status, reason, message, lastTransitionTime };
    byType.set(type, cause === undefined ? condition : { ...condition, cause });
  }
  return [...byType.values()].sort((a, b) => byCodeUnits(a.type, b.type));
}

const matches = (condition: Condition, { type, status, reason, message, cause }: ConditionUpdate): boolean =>
  condition.type === type &&
  condition.status === status &&
  condition.reason === reason &&
  condition.message === message &&
  same(condition.cause, cause);
