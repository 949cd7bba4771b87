// Applies the retention policy (src/model/volumes/retention.ts) with `restic forget` and `restic prune`. A
// failure here never fails a backup.

import { messageOf } from '../../src/lib/errors.ts';
import { backupsBefore, hasCollapsed } from '../../src/model/volumes/losses.ts';
import { type SetTimes, surplusOfBackups, surplusOfSets } from '../../src/model/volumes/retention.ts';
import { neededByOtherSides } from '../../src/model/volumes/sides.ts';
import type { BackupOrder, BackupOutcome } from '../../src/protocol/agent/backup-orders.ts';
import { within } from '../deadline.ts';
import { type ListedSnapshot, listSnapshots, type OpenRepository } from './repository.ts';
import { ResticFailure } from './restic.ts';
import { readMarks } from './takeover-marks.ts';

const removalMs = 6 * 3_600_000;
/** Bounds the command line. The next backup removes the rest. */
const removedMax = 1_000;

interface Made extends Pick<BackupOutcome, 'sizeBytes' | 'time'> {
  /** The snapshots before this one. */
  readonly earlier: readonly ListedSnapshot[] | undefined;
  readonly signal: AbortSignal;
}

const ownIn = (snapshots: readonly ListedSnapshot[] | undefined, uid: string): readonly ListedSnapshot[] =>
  (snapshots ?? []).filter((one) => one.uid === uid && one.isOfOtherSide !== true);

/**
 * Removes the surplus backups of this volume. It removes none after the size has collapsed, and never the
 * last one before a loss. `timesOf` has the backup times of the volumes that were backed up with it. Returns
 * the error, if any.
 */
export async function applyRetention(
  repository: OpenRepository,
  { volume, keep, reason, expectedBytes, groupedWith = [], losses = [] }: BackupOrder,
  { sizeBytes, time, earlier, signal }: Made,
  timesOf: SetTimes = new Map(),
): Promise<string | undefined> {
  if (keep === undefined || hasCollapsed(expectedBytes, sizeBytes)) return undefined;
  const nowMs = Date.parse(time);
  // Only a removal needs a new list.
  const expected = [{ time, reason }, ...ownIn(earlier, volume.uid)];
  if (surplusOfBackups(expected, keep, nowMs).length === 0) return undefined;
  const surplus = (snapshots: readonly ListedSnapshot[]): readonly ListedSnapshot[] => {
    const lastGood = new Set(losses.flatMap((loss) => backupsBefore(loss, snapshots)));
    const rules = { keep, nowMs, groupedWith, timesOf };
    return surplusOfSets(snapshots, rules).filter((one) => !lastGood.has(one));
  };
  return removeBackups(repository, volume.uid, surplus, signal);
}

/**
 * Removes the snapshots that `choose` selects from those of `uid` on this side, which it gets newest first.
 * Returns the error, if any.
 */
export async function removeBackups(
  repository: OpenRepository,
  uid: string,
  choose: (snapshots: readonly ListedSnapshot[]) => readonly ListedSnapshot[],
  outer: AbortSignal,
): Promise<string | undefined> {
  const remove = async (signal: AbortSignal): Promise<string | undefined> => {
    const own = ownIn(await listSnapshots(repository, signal), uid);
    const surplus = choose(own);
    if (surplus.length === 0) return undefined;
    const needed = neededByOtherSides(
      own,
      repository.spec.lineage ?? [],
      await readMarks(repository, signal),
    );
    const ids = surplus
      .filter((one) => !needed.has(one))
      .slice(-removedMax)
      .map(({ snapshot }) => snapshot);
    if (ids.length === 0) return undefined;
    if (!repository.clock.isAgreed())
      return 'the clocks of this node and the leader differ, so their ages are in doubt: set the wrong clock';
    // Current versions report success although the server has refused, so only a new list shows what is gone.
    const failure = await repository.restic(['forget', ...ids], { signal }).then(
      () => undefined,
      (error: unknown) => error,
    );
    if (failure instanceof ResticFailure && failure.kind !== undefined) return failure.message;
    const left =
      (await listSnapshots(repository, signal))?.filter(({ snapshot }) => ids.includes(snapshot)) ?? [];
    if (left.length === 0) return repository.restic(['prune', '--quiet'], { signal }).then(() => undefined);
    const detail = failure === undefined ? '' : ` (${messageOf(failure)})`;
    return `the target refused to remove ${left.length} of them: if it is append-only, set \`keep: off\` in the \`backup\` of its volumes${detail}`;
  };
  return (await within(outer, removalMs, 'it took more than 6 hours', remove).catch(messageOf))?.slice(
    0,
    4_096,
  );
}
