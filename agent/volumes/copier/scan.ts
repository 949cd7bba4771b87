// Finds what has changed in a tree since its last index, without reading its files.
//
// S1. An entry counts as unchanged only if its inode, ctime, mtime, size, mode and owner are equal, and its ctime was already
//     `settleMs` old when the last pass began.
// S2. A file that was mapped shared and writable at the last pass, or is now, counts as changed, since such writes set no time. A
//     mapping that came and went in between has set the ctime with its first write.

import { readAttributes } from './attributes.ts';
import { type Entry, hasSameStamp } from './entry.ts';
import { IndexReader, type Summary } from './index-file.ts';
import { copierLimits } from './limits.ts';
import type { Tree } from './tree.ts';
import type { Work } from './work.ts';

/** What was known just before a tree was read. */
export interface Outset {
  readonly timeMs: number;
  readonly mapped: ReadonlySet<bigint>;
}

export interface Index extends Summary {
  readonly file: string;
  readonly outset: Outset;
}

export interface Scan {
  readonly tree: Tree;
  readonly excluded: ReadonlySet<string>;
  readonly previous: Index | undefined;
  readonly outset: Outset;
  readonly work: Work;
}

const isMapped = ({ previous, outset }: Scan, { kind, inode }: Entry): boolean =>
  kind === 'file' && (outset.mapped.has(inode) || previous?.outset.mapped.has(inode) === true);

export const settledNsOf = ({ previous }: Scan): bigint =>
  BigInt((previous?.outset.timeMs ?? 0) - copierLimits.settleMs) * 1_000_000n;

export const isUnchanged = (scan: Scan, known: Entry, entry: Entry, settledNs: bigint): boolean =>
  hasSameStamp(known, entry) && entry.ctimeNs < settledNs && !isMapped(scan, entry);

/** All entries with their attributes, in batches. Only unchanged files have hashes. */
export async function* scanEntries(scan: Scan): AsyncGenerator<readonly Entry[], void> {
  const { tree, work } = scan;
  const settledNs = settledNsOf(scan);
  const index = new IndexReader(scan.previous?.file);
  let batch: Entry[] = [];
  let changed: Entry[] = [];
  try {
    for (const entry of tree.walk(scan.excluded, work)) {
      const known = index.take(entry.path);
      const isSame = known !== undefined && isUnchanged(scan, known, entry, settledNs);
      batch.push(isSame ? known : entry);
      if (!isSame) changed.push(entry);
      if (work.isDue) await work.yield();
      if (batch.length < copierLimits.batchEntries) continue;
      await readAttributes(tree, changed, work);
      yield batch;
      [batch, changed] = [[], []];
    }
    await readAttributes(tree, changed, work);
    yield batch;
  } finally {
    index.close();
  }
}

/** How many files a pass would read. */
export async function countChangedFiles(scan: Scan): Promise<number> {
  const { tree, work } = scan;
  const settledNs = settledNsOf(scan);
  const index = new IndexReader(scan.previous?.file);
  let count = 0;
  try {
    for (const entry of tree.walk(scan.excluded, work)) {
      const known = index.take(entry.path);
      if (entry.kind === 'file' && (known === undefined || !isUnchanged(scan, known, entry, settledNs)))
        count++;
      if (work.isDue) await work.yield();
    }
    return count;
  } finally {
    index.close();
  }
}

/** `young` (S1) and `mapped` (S2): all stamps are equal, but some prove nothing. */
export async function compareStamps(scan: Scan): Promise<'same' | 'young' | 'mapped' | 'changed'> {
  const { tree, work } = scan;
  const settledNs = settledNsOf(scan);
  const index = new IndexReader(scan.previous?.file);
  let result: 'same' | 'young' | 'mapped' = 'same';
  try {
    for (const entry of tree.walk(scan.excluded, work)) {
      const known = index.takeBefore(undefined);
      if (known?.path !== entry.path || !hasSameStamp(known, entry)) return 'changed';
      if (isMapped(scan, entry)) result = 'mapped';
      else if (result === 'same' && entry.ctimeNs >= settledNs) result = 'young';
      if (work.isDue) await work.yield();
    }
    return index.takeBefore(undefined) === undefined ? result : 'changed';
  } finally {
    index.close();
  }
}
