// Keeps two clusters that write to the same repositories from removing or restoring each other's backups. The
// two *sides* are those of a takeover, or a cluster and one that was restored from it. Each backup is tagged
// with its side, and retention and the history use these functions to read the tags. Pure, and loads without
// zod.
//
// T1. A backup has the id of its side's latest takeover, or none before any.
// T2. The backups from before a takeover belong to both sides. A side neither removes the other's later ones,
//     nor restores them unasked.
// T3. A side that takes over leaves a mark at each target. The other side may never hear of it otherwise, and
//     then removes nothing from before that mark.
// T4. The side that has taken over keeps the last backup from before, for the other one.
// T5. A restored cluster has the uids of the original, which may live on, as in a rehearsal. So a backup also
//     has the id of its cluster. Once a cluster has backed a volume up, later backups of that volume by other
//     clusters are of another side.

import type { Lineage } from '../takeover.ts';

interface Sided {
  readonly time: string;
  /** The id of the latest takeover of the side that made it (T1). */
  readonly side?: string | undefined;
}

interface Authored {
  readonly uid: string;
  /** The cluster that has made it (T5). Absent before 0.5.0. */
  readonly clusterId?: string | undefined;
}

export const sideTag = 'side:';
export const clusterTag = 'cluster:';
/** On backups of the state, one for each earlier takeover of the side. */
export const afterTag = 'after:';

const isBefore = (backup: Sided, takeover: Sided): boolean =>
  Date.parse(backup.time) <= Date.parse(takeover.time);

/** Whether another side has made the backup after a takeover (T2). `lineage` lists this side's takeovers. */
export function isOfOtherSide(backup: Sided, lineage: Lineage): boolean {
  const at = lineage.findIndex(({ id }) => id === backup.side);
  if (backup.side !== undefined && at === -1) return true;
  const next = lineage[at + 1];
  return next !== undefined && !isBefore(backup, next);
}

/**
 * The backups that another cluster has made of a volume since the cluster `own` first backed it up (T5).
 * `backups`: in the order of their creation, newest first.
 */
export function backupsOfOtherClusters<Backup extends Authored>(
  backups: readonly Backup[],
  own: string | undefined,
): ReadonlySet<Backup> {
  const begun = new Set<string>();
  const foreign = new Set<Backup>();
  for (const backup of backups.toReversed()) {
    if (backup.clusterId === undefined) continue;
    if (backup.clusterId === own) begun.add(backup.uid);
    else if (begun.has(backup.uid)) foreign.add(backup);
  }
  return foreign;
}

/**
 * The backups that another side may need (T3, T4). `backups`: of one volume or cluster on this side, newest
 * first.
 */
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
