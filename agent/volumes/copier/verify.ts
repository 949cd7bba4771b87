// Compares the files of a copy with its index. Times and attributes are left out, since not every file system can keep them.

import * as fs from 'node:fs';
import { isErrno } from '../../files.ts';
import { isRoot } from './applier.ts';
import { hashAt, Hasher } from './blocks.ts';
import type { Entry } from './entry.ts';
import { IndexReader } from './index-file.ts';
import { copierLimits } from './limits.ts';
import { Tree } from './tree.ts';
import type { Work } from './work.ts';

export interface Verification {
  readonly data: string;
  readonly index: string;
  readonly key: string;
  /** Absent: it reads all files. */
  readonly only: ReadonlySet<string> | undefined;
  readonly limit: (bytes: number) => Promise<void>;
  readonly work: Work;
}

/** The paths that differ, at most `suspectsMax`. */
export function findDifferences(verification: Verification): Promise<string[]> {
  const { only, work } = verification;
  const hasher = new Hasher(verification.key);
  const index = new IndexReader(verification.index);
  const paths: string[] = [];
  const isFull = (): boolean => paths.length >= copierLimits.suspectsMax;
  const noteMissing = (before: string | undefined): void => {
    for (
      let gone = index.takeBefore(before);
      gone !== undefined && !isFull();
      gone = index.takeBefore(before)
    )
      paths.push(gone.path);
  };
  return Tree.with(verification.data, async (tree) => {
    for (const entry of tree.walk(new Set(), work)) {
      noteMissing(entry.path);
      if (isFull()) break;
      const known = index.take(entry.path);
      const mustRead = entry.size > 0 && only?.has(entry.path) !== false;
      if (known === undefined || !isAlike(known, entry)) paths.push(entry.path);
      else if (mustRead && !(await hasContent(tree, known, hasher, verification))) paths.push(entry.path);
      if (work.isDue) await work.breathe();
    }
    noteMissing(undefined);
    return paths;
  }).finally(() => index.close());
}

const isAlike = (a: Entry, b: Entry): boolean =>
  a.kind === b.kind &&
  a.size === b.size &&
  a.target === b.target &&
  (!isRoot() || (a.mode === b.mode && a.uid === b.uid && a.gid === b.gid));

async function hasContent(
  tree: Tree,
  known: Entry,
  hasher: Hasher,
  { limit, work }: Verification,
): Promise<boolean> {
  const file = tree.openFile(known.path);
  if (file === undefined) return false;
  try {
    for (const { block, data, hash } of hasher.read(file, known.size)) {
      if (!hash.equals(hashAt(known.hashes, block))) return false;
      await limit(data.length);
      await work.breathe();
    }
    return true;
  } catch (error) {
    if (isErrno(error, 'EIO')) return false;
    throw error;
  } finally {
    fs.closeSync(file);
  }
}
