// Finds bit rot in a volume, whose services may be running: reads its files, and compares them with its
// index. verify.ts does the same for a copy, which no service writes to.
//
// A file is *rotten* if it differs although its stamp proves that nothing has written to it (S1 and S2 of
// scan.ts), also after the read. The index says nothing about other files.

import * as fs from 'node:fs';
import { hashAt, Hasher, unreadableHash } from './blocks.ts';
import { type Entry, hasSameStamp } from './entry.ts';
import { IndexReader } from './index-file.ts';
import { copierLimits } from './limits.ts';
import { type Index, isUnchanged, type ScanStart, settledNsOf } from './scan.ts';
import { Tree } from './tree.ts';
import type { Work } from './work.ts';

export interface ScrubOptions {
  readonly data: string;
  readonly key: string;
  readonly index: Index | undefined;
  readonly scanStart: ScanStart;
  readonly work: Work;
  readonly excluded?: ReadonlySet<string>;
  readonly limit?: (bytes: number) => Promise<void>;
  /** Also reads all other files, and finds those that are unreadable or `disguised`. */
  readonly readsAll?: boolean;
}

/** Each list has at most `damagedFilesMax` entries, with the stamps that the files have now. */
export interface Scrubbed {
  /** With their hashes from the index. */
  readonly rotten: Entry[];
  /** Files that cannot be read, or whose content has changed while their size and mtime have not. */
  readonly disguised: Entry[];
  /** Whether each file of the index was compared. */
  isComplete: boolean;
}

/** Whether nothing has written to the open `file` since the walk found `entry`. */
export const isUntouched = (file: number | undefined, entry: Entry): boolean =>
  file !== undefined && fs.fstatSync(file, { bigint: true }).ctimeNs === entry.ctimeNs;

export function scrub(options: ScrubOptions): Promise<Scrubbed> {
  const { index: previous, scanStart, work, excluded = new Set(), readsAll = false } = options;
  const found: Scrubbed = { rotten: [], disguised: [], isComplete: true };
  const hasher = new Hasher(options.key);
  const index = new IndexReader(previous?.file);
  const skipBefore = (path: string | undefined): void => {
    for (let gone = index.takeBefore(path); gone !== undefined; gone = index.takeBefore(path))
      found.isComplete &&= gone.size === 0;
  };
  return Tree.with(options.data, async (tree) => {
    const scan = { tree, excluded, previous, scanStart, work };
    const settledNs = settledNsOf(scan);
    for (const entry of tree.walk(excluded, work)) {
      skipBefore(entry.path);
      const known = index.take(entry.path);
      const wasSettled =
        known !== undefined && known.ctimeNs >= 0n && isUnchanged(scan, known, known, settledNs);
      const isTrusted = wasSettled && hasSameStamp(known, entry);
      const isAlike = wasSettled && hasSameStamp(known, { ...entry, ctimeNs: known.ctimeNs });
      const hashes = isAlike ? known.hashes : undefined;
      const mustRead = entry.size > 0 && (isTrusted || readsAll);
      const outcome = mustRead ? await compare(tree, { entry, hashes, hasher }, options) : 'unknown';
      if ((known?.size ?? 0) > 0 && (!isTrusted || outcome === 'unknown')) found.isComplete = false;
      const list = isTrusted ? found.rotten : found.disguised;
      if (outcome === 'differs' && list.length < copierLimits.damagedFilesMax)
        list.push(isTrusted ? known : entry);
      if (work.isDue) await work.yield();
    }
    skipBefore(undefined);
    return found;
  }).finally(() => index.close());
}

async function compare(
  tree: Tree,
  { entry, hashes, hasher }: { entry: Entry; hashes: Buffer | undefined; hasher: Hasher },
  { limit, work }: ScrubOptions,
): Promise<'same' | 'differs' | 'unknown'> {
  const file = tree.openFile(entry);
  if (file === undefined) return 'unknown';
  try {
    for (const { block, data, hash } of hasher.read(file, entry.size)) {
      const differs = hashes === undefined ? hash === unreadableHash : !hash.equals(hashAt(hashes, block));
      if (differs) return isUntouched(file, entry) ? 'differs' : 'unknown';
      work.countRead(data.length);
      await limit?.(data.length);
      await work.yield();
    }
    return 'same';
  } finally {
    fs.closeSync(file);
  }
}
