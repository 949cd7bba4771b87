// Protects the last good backup of a volume that may have lost its data. A *loss* is recorded in
// `status.losses` when orion starts the volume empty, or when its backup shrinks to less than half.
//
// Apply updates that list with `afterEmptying`, `afterBackup` and `afterRestore`. Retention keeps the backups
// that `backupsBefore` returns, and a restore asks `doubtAfterLoss` before it takes the newest one. Pure, and
// loads without zod.
//
// G1. The last backup before a loss stays, whatever its age. Only a user ends that, with
//     `orion volume accept` or a restore.
// G2. A restore ends a loss only once a backup shows that the data is back, since it may have brought the
//     wrong data, or the app may lose it again. Restoring a backup from after the loss never ends it,
//     whatever its size: an empty database is nearly as large as a small one.
// G3. A volume remembers `lossesMax` losses: the first, the last, and the gravest of the others.
// G4. While the data seems to be missing, the volume has a warning, and a restore takes a later backup only
//     if the user names it. Those backups are tagged with the time of the loss, so that a cluster that is
//     restored from an earlier state knows of it, too.
// G5. Downloads, logs and databases shrink in normal use, so after a shrink G4 applies only as long as
//     `backup.collapse` is set.
// G6. A cache has no losses.

import type { Volume } from '../objects.ts';
import { isCache } from './policy.ts';

type Status = Pick<Volume['status'], 'backup' | 'losses'>;
type LastBackup = NonNullable<Status['backup']>;
export type Loss = NonNullable<Status['losses']>[number];

const lossesMax = 4;

/** Whether losses of this volume are recorded (G6). */
export const recordsLosses = (volume: Volume): boolean => !isCache(volume);

/** Whether a backup is so much smaller than an earlier one that data may have been lost. Small volumes vary widely. */
export const hasCollapsed = (beforeBytes: number, afterBytes: number): boolean =>
  afterBytes * 2 < beforeBytes && (beforeBytes >= 65_536 || afterBytes === 0);

/** The loss whose data seems to be missing (G4, G5): the first emptying, or else the current shrink. */
export function openLossOf({ losses = [], backup }: Status): Loss | undefined {
  const open = losses.filter(({ isRestored }) => isRestored !== true);
  return (
    open.find(({ cause }) => cause === 'emptied') ??
    open.findLast(({ sizeBytes }) => sizeBytes === backup?.collapse?.fromBytes)
  );
}

/** The losses after orion has started the volume empty at `time`. `last`: its last backup, as far as the state knows. */
export function afterEmptying(losses: readonly Loss[], last: Partial<LastBackup>, time: string): Loss[] {
  const { snapshot, sizeBytes = 0 } = last;
  const loss = { cause: 'emptied', time, sizeBytes, ...(snapshot !== undefined && { snapshot }) } as const;
  return withLoss(losses.map(reopened), loss);
}

/**
 * The losses after a restore (G2). `restored` is the snapshot, if the data came from a backup. The loss that
 * this backup precedes, and all later ones, then count as restored.
 */
export function afterRestore(losses: readonly Loss[], restored: string | undefined): Loss[] {
  const first =
    restored === undefined ? 0 : losses.findIndex(({ snapshot = restored }) => snapshot === restored);
  return losses.map((loss, index) => (first === -1 || index < first ? loss : { ...loss, isRestored: true }));
}

/** The losses after the backup `next`. */
export function afterBackup({ losses = [], backup: last }: Status, next: LastBackup): Loss[] {
  const left = losses
    .filter(({ isRestored, sizeBytes }) => isRestored !== true || hasCollapsed(sizeBytes, next.sizeBytes)) // G2
    .map(reopened);
  if (last === undefined || !hasCollapsed(last.sizeBytes, next.sizeBytes)) return left;
  const { time, snapshot, sizeBytes } = last;
  return withLoss(left, { cause: 'shrank', time, snapshot, sizeBytes });
}

const reopened = ({ isRestored: _isRestored, ...loss }: Loss): Loss => loss;

/** Adds `loss` unless it is known, and drops the least grave ones beyond the limit (G3). */
function withLoss(losses: Loss[], loss: Loss): Loss[] {
  if (loss.snapshot !== undefined && losses.some(({ snapshot }) => snapshot === loss.snapshot)) return losses;
  const isEmptied = ({ cause }: Loss): number => Number(cause === 'emptied');
  const ranked = losses.slice(1).sort((a, b) => isEmptied(b) - isEmptied(a) || b.sizeBytes - a.sizeBytes);
  return [...losses.filter((one) => ranked.indexOf(one) < lossesMax - 2), loss];
}

interface BackupRef {
  readonly time: string;
  readonly snapshot?: string | undefined;
}

/**
 * The backups that must stay for `loss` (G1): the one that it names, and the last one by date. The state may
 * not know of the last backup, and a wrong clock may have dated it, so both count. `backups`: newest first.
 */
export function backupsBefore<Backup extends BackupRef>(
  loss: BackupRef,
  backups: readonly Backup[],
): Backup[] {
  const named = backups.find(({ snapshot }) => snapshot === loss.snapshot);
  const dated = backups.find(({ time }) => Date.parse(time) <= Date.parse(loss.time));
  return [named, dated].filter((one) => one !== undefined);
}

/**
 * Why a restore must not take the newest of `backups` by default, with a hint (G4). `backups`: newest first.
 */
export function doubtAfterLoss(
  { metadata: { name }, status }: Volume,
  backups: readonly (BackupRef & { readonly lossTime?: string | undefined })[],
): string | undefined {
  const [newest] = backups;
  // The tag is from before its backup. A state that knows that backup also knows whether the loss has ended since.
  const time = newest?.snapshot === status.backup?.snapshot ? undefined : newest?.lossTime;
  // After a restore, the newest backup lacks the data as before.
  const losses = status.losses?.map(reopened);
  const loss = openLossOf({ ...status, losses }) ?? (time === undefined ? undefined : { time });
  const [good] = loss === undefined ? [] : backupsBefore(loss, backups);
  if (good === undefined || newest === undefined || good === newest) return undefined;
  return `The newest backup of "${name}" is from after it was emptied or shrank. Choose one: \`${restoreHint(name, good)}\` for the last one before, of ${good.time}, or \`${restoreHint(name, newest)}\` for the newest.`;
}

/** The warning of a volume whose data seems to be missing (G4). */
export function lossWarning({ metadata: { name }, status }: Volume): string | undefined {
  const loss = openLossOf(status);
  if (loss === undefined) return undefined;
  const what =
    loss.cause === 'emptied'
      ? `it started empty at ${loss.time}`
      : `its backup shrank from ${loss.sizeBytes} to ${status.backup?.sizeBytes} bytes`;
  return `${what}, so the last backup before that stays: \`${restoreHint(name, loss)}\` brings it back, and \`orion volume accept ${name}\` gives it up`;
}

export const restoreHint = (name: string, { snapshot, time }: BackupRef): string =>
  `orion volume restore ${name} --at ${snapshot ?? time}`;
