// Tells the backups of the two sides of a takeover apart. Both may write to the same repositories. Pure, and loads without zod.
//
// T1. A backup has the id of its side's latest takeover, or none before any.
// T2. The backups from before a takeover belong to both sides. A side neither removes the other's later ones, nor restores them unasked.
// T3. A side that takes over leaves a mark at each target. The other side may never hear of it otherwise, and then removes nothing
//     from before that mark.
// T4. The side that has taken over keeps the last backup from before, for the other one.

import type { Lineage } from '../takeover.ts';

interface Sided {
  readonly time: string;
  /** T1. */
  readonly side?: string | undefined;
}

export const sideTag = 'side:';
/** On backups of the state, one for each earlier takeover of the side. */
export const afterTag = 'after:';

const isBefore = (backup: Sided, takeover: Sided): boolean =>
  Date.parse(backup.time) <= Date.parse(takeover.time);

/** T2. */
export function isOfOtherSide(backup: Sided, lineage: Lineage): boolean {
  const at = lineage.findIndex(({ id }) => id === backup.side);
  if (backup.side !== undefined && at === -1) return true;
  const next = lineage[at + 1];
  return next !== undefined && !isBefore(backup, next);
}

/** T3, T4: those that another side may need. `backups`: of one volume or cluster on this side, newest first. */
export function neededByOtherSides<Backup extends Sided>(
  backups: readonly Backup[],
  lineage: Lineage,
  marks: readonly Sided[],
): ReadonlySet<Backup> {
  const foreign = marks.filter(({ side }) => lineage.every(({ id }) => id !== side));
  return new Set([
    ...backups.filter((backup) => foreign.some((mark) => isBefore(backup, mark))),
    ...lineage.flatMap((takeover) => backups.find((backup) => isBefore(backup, takeover)) ?? []),
  ]);
}
