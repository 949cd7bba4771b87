// Decides which kept data a node removes on its own. Data that was set aside after a failover, was
// superseded, or was kept because of damage or before a collapse may exist nowhere else, so only a user removes it.
//
// An inbox collapses every day, and would fill the disk that the copies of all apps need. So of many collapses of one volume, only
// the first, the last and the two gravest others stay for longer than a week.
//
// The data from before a change of images stays for a week after `keepBeforeRollout` has given it up. It is
// then *expiring*.
//
// No decision compares the times of entries, which a jump of the clock would change.

import { groupBy } from '../../../src/lib/group-by.ts';
import type { RolloutKeep } from '../../../src/model/volumes/keep-schema.ts';
import type { Kept } from '../../../src/model/volumes/status-schema.ts';
import type { TreeSize } from '../copier/collapse.ts';

type Entry = Pick<Kept, 'reason' | 'cause' | 'only'> & {
  readonly uid: string;
  readonly rollout?: string | undefined;
  readonly isExpiring?: true | undefined;
  readonly collapse?: { readonly before: TreeSize; readonly after: TreeSize } | undefined;
};

/**
 * `hours`: the full hours of an agent's monotonic clock that have ended since it was kept. The first may have
 * just begun.
 */
type Aged = Entry & { readonly hours: number };

const replacedMin = 3;
/**
 * A user may need many restores to find the right entry, and the data that the first one replaced must
 * outlast them.
 */
export const keptHours = 7 * 24;

const canExpire = ({ reason, cause, isExpiring }: Entry): boolean =>
  isExpiring === true || reason === 'replaced' || cause === 'collapse' || cause === 'spare';

const gravestCollapses = 2;

const lostBytesOf = ({ collapse }: Entry): number =>
  (collapse?.before.bytes ?? 0) - (collapse?.after.bytes ?? 0);

/** `kept`: newest first. */
function lastingCollapses(kept: readonly Entry[]): readonly Entry[] {
  const collapses = kept.filter(({ cause }) => cause === 'collapse');
  return [...groupBy(collapses, ({ uid }) => uid).values()].flatMap((own) => {
    const between = own.slice(1, -1).sort((a, b) => lostBytesOf(b) - lostBytesOf(a));
    return own.filter((one) => between.indexOf(one) < gravestCollapses);
  });
}

export interface RolloutRule extends Pick<RolloutKeep, 'since' | 'edits'> {
  readonly uid: string;
  /** `keepBeforeRollout`. */
  readonly count: number;
}

/**
 * The entries that `keepBeforeRollout` gives up: all but the newest `count` and the first after `since` (K3 of
 * src/server/state/apply/rollout-keep.ts). Only those from before an edit are removed at once.
 */
export function surplusOfRollouts<One extends Entry>(
  kept: readonly One[],
  { uid, count, since, edits }: RolloutRule,
): Readonly<Record<'removed' | 'expiring', readonly One[]>> {
  const own = kept.filter((one) => one.uid === uid && one.reason === 'rollout');
  if (count === 0) return { removed: own, expiring: [] };
  const counted = own
    .filter(({ isExpiring }) => isExpiring !== true)
    .toSorted((a, b) => (b.rollout ?? '').localeCompare(a.rollout ?? ''));
  const spared = counted.findLast(({ rollout = '' }) => rollout > since);
  const surplus = counted.slice(count).filter((one) => one !== spared);
  const isEdit = ({ rollout = '' }: One): boolean => edits?.includes(rollout) ?? true;
  return { removed: surplus.filter(isEdit), expiring: surplus.filter((one) => !isEdit(one)) };
}

/**
 * `kept`: newest first, which orders those of the same age. `endangered`: the uids of volumes that are
 * unavailable or damaged.
 */
export function expiredEntries<One extends Aged>(
  kept: readonly One[],
  endangered: readonly string[] = [],
): readonly One[] {
  const counts = new Map<string, number>();
  const byAge = kept.toSorted((a, b) => a.hours - b.hours);
  const lasting = lastingCollapses(byAge);
  return byAge.filter((one) => {
    const isOld =
      canExpire(one) && one.hours > keptHours && !endangered.includes(one.uid) && !lasting.includes(one);
    if (one.reason !== 'replaced' || one.only !== undefined) return isOld;
    const count = (counts.get(one.uid) ?? 0) + 1;
    counts.set(one.uid, count);
    return isOld && count > replacedMin;
  });
}

/** Whether its age still has to be counted. The entries that retention spares must stay in order. */
export const isAging = (one: Aged, kept: readonly Aged[]): boolean =>
  canExpire(one) &&
  (one.hours <= keptHours ||
    kept.some((other) => other.uid === one.uid && canExpire(other) && other.hours <= keptHours));

/** The entry that a disk without space gives up next: the oldest expiring one. `kept`: those on that disk. */
export const firstToGiveUp = <One extends Entry>(
  kept: readonly One[],
  endangered: readonly string[] = [],
): One | undefined =>
  kept
    .filter(({ uid, isExpiring }) => isExpiring === true && !endangered.includes(uid))
    .toSorted((a, b) => (a.rollout ?? '').localeCompare(b.rollout ?? ''))[0];
