// Decides which kept data a node removes on its own. Data that was set aside after a failover has writes that exist nowhere else, so
// only a user removes it.

import type { Kept } from '../../../src/model/volumes/status-schema.ts';

type Entry = Pick<Kept, 'reason' | 'time'> & { readonly uid: string; readonly rollout?: string | undefined };

const replacedMin = 3;
/** A user may need many restores to find the right entry, and the data that the first one replaced must outlast them. */
const replacedMs = 7 * 24 * 3_600_000;

/** All but the newest `count` and the first after `since` (K3 of src/server/state/apply/rollout-keep.ts). `kept`: newest first. */
export function surplusOfRollouts<One extends Entry>(
  kept: readonly One[],
  { uid, count, since }: { readonly uid: string; readonly count: number; readonly since: string },
): readonly One[] {
  const own = kept.filter((one) => one.uid === uid && one.reason === 'rollout');
  const spared = count === 0 ? undefined : own.findLast(({ rollout = '' }) => rollout > since);
  return own.slice(count).filter((one) => one !== spared);
}

/** `kept`: newest first. */
export function surplusOfReplaced<One extends Entry>(kept: readonly One[], nowMs: number): readonly One[] {
  const counts = new Map<string, number>();
  return kept.filter(({ uid, reason, time }) => {
    if (reason !== 'replaced') return false;
    const count = (counts.get(uid) ?? 0) + 1;
    counts.set(uid, count);
    return count > replacedMin && nowMs - Date.parse(time) > replacedMs;
  });
}
