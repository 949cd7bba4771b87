// *Detaches* thin kept data (../thin.ts): copies the blocks that it shares with this node's copy. That is
// needed when the copy is promoted to the volume, because nothing saves the blocks that services overwrite.
//
// The services wait for this work, so copies.ts gives it a time budget. It detaches the entries that have a
// precopy (../precopy.ts), or are quick to copy. Of the others, it first saves the directories in which files
// were overwritten before, since the services will do that again at once. A database also changes other files
// when it recovers, so the rest follows unless it is as large as a media library.
//
// An entry that remains shared moves to a holder, or is detached while the services run (shared-entries.ts).
// In case both fail, the holders keep the promoted generation as a spare, which has all the shared files
// (findings.ts).

import * as fs from 'node:fs';
import { join } from 'node:path';
import { isOrionError } from '../../../src/lib/errors.ts';
import { syncFileSystem } from '../../file-systems/operations.ts';
import { claimedPrecopyOf, claimPrecopy, hasCompletePrecopy } from '../precopy.ts';
import { isDetached, markDetached } from '../thin.ts';
import { type Entry, parentOf } from './entry.ts';
import { type Base, blocksOf, type KeptGenerationReader } from './kept-generation-reader.ts';
import { copierLimits } from './limits.ts';
import { generationEntries } from './rebuild.ts';
import { busyMarkOf } from './salvage.ts';
import { isIndexWithin, type SizeClass } from './sizes.ts';
import { withThinReader } from './thin-data.ts';
import { Damage, type Work } from './work.ts';

/** The time for which the services still wait. All volumes of a group draw on one. */
export interface DetachBudget {
  leftMs: number;
}

export const newDetachBudget = (): DetachBudget => ({ leftMs: copierLimits.detachMs });

/** Only for a promotion that is certain, since a claimed precopy is no longer removed to free space. */
export function detachByPrecopy(entry: string): void {
  claimPrecopy(entry);
  if (hasCompletePrecopy(entry)) markDetached(entry);
}

/** Precedes the promotion of `copy`. `entries`: their directories, newest first. An entry that fails stays shared. */
export async function detachBeforePromotion(
  entries: readonly string[],
  copy: Base,
  work: Work,
): Promise<void> {
  const isWithin = (size: SizeClass, entry: string): Promise<boolean> =>
    isIndexWithin(size, join(entry, 'index'), work);
  const passes = [
    async (entry: string): Promise<void> =>
      (await isWithin('awaited', entry)) ? detach(entry, copy, work) : saveBusyDirectories(entry, copy, work),
    async (entry: string): Promise<void> => {
      if (await isWithin('database', entry)) await detach(entry, copy, work);
    },
  ];
  for (const pass of passes)
    // The oldest first: after several attempts at a migration, that one has the good data.
    for (const entry of entries.filter((one) => !isDetached(one)).toReversed())
      await pass(entry).catch((error: unknown) => {
        if (!(error instanceof Damage) && !isOrionError(error, 'DISK_FULL', 'NOT_FOUND')) throw error;
      });
}

/** Saves all blocks that the entry takes from `base`. It stays dependent if one of them is gone. Throws DISK_FULL. */
export async function detach(entry: string, base: Base, work: Work): Promise<void> {
  const saveAll = (reader: KeptGenerationReader): Promise<boolean> =>
    saveFiles(reader, base.index, () => true);
  const into = fs.existsSync(join(claimedPrecopyOf(entry), 'saved')) ? claimedPrecopyOf(entry) : entry;
  const isComplete = await withThinReader(entry, [base], work, saveAll, { into });
  await syncFileSystem(entry, work.signal);
  if (isComplete) markDetached(entry);
}

/** Files that were never overwritten count against a budget: they may be a library next to a database. */
async function saveBusyDirectories(entry: string, base: Base, work: Work): Promise<void> {
  let budgetBytes: number = copierLimits.affordableBytes;
  let last: { readonly directory: string; readonly isBusy: boolean } | undefined;
  await withThinReader(entry, [base], work, (reader) =>
    saveFiles(reader, base.index, (file) => {
      const directory = parentOf(file.path);
      if (last?.directory !== directory) last = { directory, isBusy: fs.existsSync(busyMarkOf(entry, file)) };
      if (!last.isBusy) return false;
      const costBytes = fs.existsSync(reader.placeOf(file)) ? -file.size : file.size;
      if (costBytes > budgetBytes) return false;
      budgetBytes -= costBytes;
      return true;
    }),
  );
  await syncFileSystem(entry, work.signal);
}

/** Returns whether it has found all their blocks. */
async function saveFiles(
  reader: KeptGenerationReader,
  baseIndex: string | undefined,
  isWanted: (file: Entry) => boolean,
): Promise<boolean> {
  const index = baseIndex ?? reader.options.generation.file;
  let isComplete = true;
  await reader.load();
  for await (const { entry, whole } of generationEntries(
    reader,
    index,
    (file) => file.size > 0 && isWanted(file),
  ))
    if (whole === undefined && (await reader.save(entry, blocksOf(entry))).length > 0) isComplete = false;
  return isComplete;
}
