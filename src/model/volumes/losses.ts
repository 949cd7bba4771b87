// The losses of a volume: orion has started it empty, or its backup has shrunk to less than half. Pure, and loads without zod.
//
// G1. The last backup before a loss stays, whatever its age. Only a user ends that, with `orion volume accept` or a restore.
// G2. A restore counts once a backup shows that the data is back. It may have brought the wrong data, or the app may lose it again.
// G3. A volume remembers `lossesMax` losses: the first, the last, and the gravest of the others.
// G4. While the data seems to be missing, the volume has a warning, and no restore takes a later backup unasked. Those backups have
//     the time of the loss as a tag, for a cluster that is restored from an earlier state.

import type { Volume } from '../objects.ts';

type Status = Pick<Volume['status'], 'backup' | 'losses'>;
type LastBackup = NonNullable<Status['backup']>;
export type Loss = NonNullable<Status['losses']>[number];

export const lossLevel = 5;
const lossesMax = 4;

/** Whether a backup is so much smaller than an earlier one that data may have been lost. Small volumes vary widely. */
export const hasCollapsed = (beforeBytes: number, afterBytes: number): boolean =>
  afterBytes * 2 < beforeBytes && (beforeBytes >= 65_536 || afterBytes === 0);

/** G4: the first loss whose data seems to be missing. Some volumes shrink and grow as a matter of course. */
export const openLossOf = ({ losses = [], backup }: Status): Loss | undefined =>
  losses.find(
    ({ cause, sizeBytes, isRestored }) =>
      isRestored !== true && (cause === 'emptied' || hasCollapsed(sizeBytes, backup?.sizeBytes ?? 0)),
  );

/** The losses after orion has started the volume empty at `time`. `last`: its last backup, as far as the state knows. */
export function afterEmptying(losses: readonly Loss[], last: Partial<LastBackup>, time: string): Loss[] {
  const { snapshot, sizeBytes = 0 } = last;
  const loss = { cause: 'emptied', time, sizeBytes, ...(snapshot !== undefined && { snapshot }) } as const;
  return withLoss(losses.map(reopened), loss);
}

/** G2. */
export const afterRestore = (losses: readonly Loss[]): Loss[] =>
  losses.map((loss) => ({ ...loss, isRestored: true }));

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
  const loss = openLossOf(status) ?? (newest?.lossTime === undefined ? undefined : { time: newest.lossTime });
  const [good] = loss === undefined ? [] : backupsBefore(loss, backups);
  if (good === undefined || good === newest) return undefined;
  const restore = `orion volume restore ${name} --at`;
  return `The newest backup of "${name}" is from after it was emptied or shrank. Choose one: \`${restore} ${good.snapshot}\` for the last one before, of ${good.time}, or \`${restore} ${newest?.snapshot}\` for the newest.`;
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

export const restoreHint = (name: string, { snapshot, time }: Loss): string =>
  `orion volume restore ${name} --at ${snapshot ?? time}`;
