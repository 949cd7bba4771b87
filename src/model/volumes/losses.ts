// The losses of a volume: orion has started it empty, or its backup has shrunk to less than half. Pure, and loads without zod.
//
// G1. The last backup before a loss stays, whatever its age. Only a user ends that, with `orion volume accept` or a restore.
// G2. A restore counts once a backup shows that the data is back. It may have brought the wrong data, or the app may lose it again.
//     That of a later backup never counts, whatever its size: an empty database is nearly as large as a small one.
// G3. A volume remembers `lossesMax` losses: the first, the last, and the gravest of the others.
// G4. While the data seems to be missing, the volume has a warning, and no restore takes a later backup unasked. Those backups have
//     the time of the loss as a tag, for a cluster that is restored from an earlier state.
// G5. Downloads, logs and databases shrink as a matter of course, so after a shrink G4 lasts only as long as `backup.collapse`.
// G6. A cache has no losses.

import type { Volume } from '../objects.ts';
import { isCache } from './policy.ts';

type Status = Pick<Volume['status'], 'backup' | 'losses'>;
type LastBackup = NonNullable<Status['backup']>;
export type Loss = NonNullable<Status['losses']>[number];

const lossesMax = 4;

/** G6. */
export const recordsLosses = (volume: Volume, level: number): boolean => level >= 5 && !isCache(volume);

/** Whether a backup is so much smaller than an earlier one that data may have been lost. Small volumes vary widely. */
export const hasCollapsed = (beforeBytes: number, afterBytes: number): boolean =>
  afterBytes * 2 < beforeBytes && (beforeBytes >= 65_536 || afterBytes === 0);

/** G4, G5: the loss whose data seems to be missing. The first emptying goes before the current shrink. */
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

/** G2. `restored`: the snapshot, if the data is that of a backup. Its own loss and the later ones count as restored. */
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

/** G3. */
function withLoss(losses: Loss[], loss: Loss): Loss[] {
  if (loss.snapshot !== undefined && losses.some(({ snapshot }) => snapshot === loss.snapshot)) return losses;
  const isEmptied = ({ cause }: Loss): number => Number(cause === 'emptied');
  const ranked = losses.slice(1).sort((a, b) => isEmptied(b) - isEmptied(a) || b.sizeBytes - a.sizeBytes);
  return [...losses.filter((one) => ranked.indexOf(one) < lossesMax - 2), loss];
}

interface Moment {
  readonly time: string;
  readonly snapshot?: string | undefined;
}

/** G1. The state may not know of the last backup, and a wrong clock may have dated it, so both readings count. `backups`: newest first. */
export function backupsBefore<Backup extends Moment>(loss: Moment, backups: readonly Backup[]): Backup[] {
  const named = backups.find(({ snapshot }) => snapshot === loss.snapshot);
  const dated = backups.find(({ time }) => Date.parse(time) <= Date.parse(loss.time));
  return [named, dated].filter((one) => one !== undefined);
}

/** G4. Why a restore must not take the newest of `backups` unasked, with a hint. `backups`: newest first. */
export function doubtAfterLoss(
  { metadata: { name }, status }: Volume,
  backups: readonly (Moment & { readonly lossTime?: string | undefined })[],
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

/** G4. */
export function lossWarning({ metadata: { name }, status }: Volume): string | undefined {
  const loss = openLossOf(status);
  if (loss === undefined) return undefined;
  const what =
    loss.cause === 'emptied'
      ? `it started empty at ${loss.time}`
      : `its backup shrank from ${loss.sizeBytes} to ${status.backup?.sizeBytes} bytes`;
  return `${what}, so the last backup before that stays: \`${restoreHint(name, loss)}\` brings it back, and \`orion volume accept ${name}\` gives it up`;
}

export const restoreHint = (name: string, { snapshot, time }: Moment): string =>
  `orion volume restore ${name} --at ${snapshot ?? time}`;
