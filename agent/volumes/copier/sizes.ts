// Decides whether data is small enough to be kept as a full copy. Callers ask whether directories
// (`areWithin`) or an index (`isIndexWithin`) fit a `SizeClass`. Only as many entries are read as the result
// needs.

import { OrionError } from '../../../src/lib/errors.ts';
import { MiB } from '../../../src/lib/limits.ts';
import { readDiskSpaceSync } from '../../../src/platform/fs/disk-space.ts';
import { hasReflinks } from '../../file-systems/traits.ts';
import { decodeEntry, type Entry, pathFrom } from './entry.ts';
import { readFrames } from './frames.ts';
import { copierLimits } from './limits.ts';
import { Tree } from './tree.ts';
import type { Work } from './work.ts';

/**
 * limits.ts has the numbers.
 * - `small`: a full copy costs next to nothing.
 * - `affordable`: a full copy is acceptable where the alternative is not to keep all of the data.
 * - `awaited`: services may wait for a full copy. That is affordable data, and more on a small disk with free space.
 * - `database`: it is `fitting`, and small enough to be a database.
 * - `fitting`: a full copy leaves enough free space, however long it takes.
 */
export type SizeClass = 'small' | 'affordable' | 'awaited' | 'database' | 'fitting';

/** Stands for the inode of an entry, and the time that it takes to create it. */
const entryBytes = 4_096;

function limitBytesFor(size: SizeClass, path: string): number {
  const { sizeBytes, freeBytes } = readDiskSpaceSync(path);
  if (size === 'fitting') return freeBytes * copierLimits.freeShare;
  if (size === 'database') return Math.min(copierLimits.databaseBytes, freeBytes * copierLimits.freeShare);
  if (size !== 'awaited')
    return Math.min(copierLimits[`${size}Bytes`], sizeBytes * copierLimits[`${size}Share`]);
  const { affordableBytes, affordableShare, freeShare } = copierLimits;
  return Math.min(affordableBytes, Math.max(sizeBytes * affordableShare, freeBytes * freeShare));
}

/** Throws DISK_FULL unless kept data of this size may get a full copy in `directory`, for which no service waits. */
export function requireSpaceForFullCopy(sizeBytes: number, directory: string): void {
  const limitBytes = readDiskSpaceSync(directory).freeBytes * copierLimits.freeShare;
  if (sizeBytes > limitBytes && !hasReflinks(directory))
    throw new OrionError(
      'DISK_FULL',
      `its ${Math.ceil(sizeBytes / MiB)} MiB would take more than half of the free space; free some space, or raise \`copies\``,
    );
}

async function shareOfLimit(entries: Iterable<Entry>, limitBytes: number, work: Work): Promise<number> {
  let bytes = 0;
  for (const { size } of entries) {
    bytes += size + entryBytes;
    if (bytes > limitBytes) break;
    if (work.isDue) await work.yield();
  }
  return bytes / limitBytes;
}

/** For all of these directories together. */
export async function areWithin(
  size: SizeClass,
  trees: readonly { readonly data: string; readonly exclude?: readonly string[] | undefined }[],
  work: Work,
): Promise<boolean> {
  let share = 0;
  for (const { data, exclude = [] } of trees)
    share += await Tree.with(data, (tree) =>
      shareOfLimit(tree.walk(new Set(exclude.map(pathFrom)), work), limitBytesFor(size, data), work),
    );
  return share <= 1;
}

export async function isIndexWithin(size: SizeClass, index: string, work: Work): Promise<boolean> {
  function* entries(): Generator<Entry, void> {
    for (const body of readFrames(index)) yield decodeEntry(body);
  }
  return (await shareOfLimit(entries(), limitBytesFor(size, index), work)) <= 1;
}
