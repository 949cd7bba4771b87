// Whether data is small enough to be kept as a full copy. It reads only as many entries as the answer needs.

import { readDiskSpaceSync } from '../../../src/platform/fs/disk-space.ts';
import { decodeEntry, type Entry, pathFrom } from './entry.ts';
import { readFrames } from './frames.ts';
import { copierLimits } from './limits.ts';
import { Tree } from './tree.ts';
import type { Work } from './work.ts';

/** See limits.ts. */
export type Size = 'small' | 'affordable';

/** Stands for the inode of an entry, and the time that it takes to create it. */
const entryBytes = 4_096;

const limitOf = (size: Size, path: string): number =>
  Math.min(copierLimits[`${size}Bytes`], readDiskSpaceSync(path).sizeBytes * copierLimits[`${size}Share`]);

async function shareOf(entries: Iterable<Entry>, limitBytes: number, work: Work): Promise<number> {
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
  size: Size,
  trees: readonly { readonly data: string; readonly exclude?: readonly string[] | undefined }[],
  work: Work,
): Promise<boolean> {
  let share = 0;
  for (const { data, exclude = [] } of trees)
    share += await Tree.with(data, (tree) =>
      shareOf(tree.walk(new Set(exclude.map(pathFrom)), work), limitOf(size, data), work),
    );
  return share <= 1;
}

export async function isIndexWithin(size: Size, index: string, work: Work): Promise<boolean> {
  function* entries(): Generator<Entry, void> {
    for (const body of readFrames(index)) yield decodeEntry(body);
  }
  return (await shareOf(entries(), limitOf(size, index), work)) <= 1;
}
