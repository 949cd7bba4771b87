// Writes the *precopy* of thin kept data (../precopy.ts) on a holder: all its blocks, copied in advance so
// that a failover need not wait for them.
//
// It neither pins the copy nor delays a transfer. Each block is found by its hash, in the copy or in what
// transfers have saved, so only a file that changes or moves at that moment can be missed. The next attempt
// then continues.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { isOrionError, OrionError } from '../../../src/lib/errors.ts';
import { syncDirectory, syncFileSystem } from '../../file-systems/operations.ts';
import { claimedPrecopyOf, completeMarkOf, precopyOf, releasePrecopy, wasReleased } from '../precopy.ts';
import { decodeEntry, quotePath } from './entry.ts';
import { readFrames } from './frames.ts';
import { summarize } from './index-file.ts';
import { type Base, blocksOf, type KeptGenerationReader } from './kept-generation-reader.ts';
import { removeAll } from './removal.ts';
import { requireSpaceForFullCopy } from './sizes.ts';
import { withThinReader } from './thin-data.ts';
import { rateLimit, type Work } from './work.ts';

/** `entry`: its directory. Throws DISK_FULL. */
export async function writePrecopy(
  entry: string,
  copy: Base,
  work: Work,
  bytesPerSecond: number,
): Promise<void> {
  if (wasReleased(entry)) throw new OrionError('DISK_FULL', 'it has needed that space for other data');
  // A promotion that failed has claimed the first one.
  const directory = fs.existsSync(claimedPrecopyOf(entry)) ? claimedPrecopyOf(entry) : precopyOf(entry);
  const { sizeBytes } = await summarize(join(entry, 'index'), work);
  work.totalBytes = sizeBytes;
  if (!fs.existsSync(join(directory, 'saved'))) {
    requireSpaceForFullCopy(sizeBytes, entry);
    // Not with one recursive call, which would bring back an entry that has been removed.
    if (!fs.existsSync(directory)) fs.mkdirSync(directory, 0o700);
    fs.mkdirSync(join(directory, 'saved'), 0o700);
  }
  try {
    const pace = rateLimit(bytesPerSecond, work.signal);
    await withThinReader(entry, [copy], work, saveAll, { into: directory, pace });
  } catch (error) {
    if (isOrionError(error, 'DISK_FULL')) await removePrecopy(entry);
    throw error;
  }
  await syncFileSystem(entry, work.signal);
  fs.writeFileSync(completeMarkOf(directory), '');
  syncDirectory(directory);
}

/** Returns whether it has freed any space. */
export async function removePrecopy(entry: string): Promise<boolean> {
  const blocks = releasePrecopy(entry);
  if (blocks !== undefined) await removeAll(blocks);
  return blocks !== undefined;
}

async function saveAll(reader: KeptGenerationReader): Promise<void> {
  const { generation, work } = reader.options;
  let missed: string | undefined;
  for (const body of readFrames(generation.file)) {
    const file = decodeEntry(body);
    if (file.size > 0 && (await reader.save(file, blocksOf(file))).length > 0) missed ??= file.path;
    if (work.isDue) await work.yield();
  }
  if (missed !== undefined)
    throw new OrionError('NOT_FOUND', `${quotePath(missed)} has just changed, or is damaged`);
}
