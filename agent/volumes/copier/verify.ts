// Finds damage in a copy or in kept data, by comparing its files with its index. Times and attributes are
// left out, since not every file system can keep them.
//
// `findDamage` reads a tree that does not change. `verifyCopy` reads slowly, and lets pushes change the copy
// meanwhile. So a difference counts only if a second read confirms it, during which pushes wait.

import * as fs from 'node:fs';
import { messageOf } from '../../../src/lib/errors.ts';
import type { Access } from './access.ts';
import { isRoot } from './applier.ts';
import { hashAt, Hasher } from './blocks.ts';
import { type Entry, quotePaths, quotePath } from './entry.ts';
import { IndexReader, summarize } from './index-file.ts';
import { copierLimits } from './limits.ts';
import type { VerificationState } from './notes.ts';
import { type CopyRecord, copyPaths, type KeyedIndex } from './records.ts';
import { Tree } from './tree.ts';
import { isDamage, rateLimit, Work } from './work.ts';

/** The part of `CopyStore` that a verification uses. */
interface VerifiedStore {
  directoryOf(uid: string): string;
  readonly records: ReadonlyMap<string, CopyRecord>;
  settle(uids: readonly string[]): Promise<void>;
  isBehind(uid: string): boolean;
  markDamaged(uid: string): void;
}

/** Lets the first reading continue after a restart. */
export interface Bookmark {
  readonly position: VerificationState['position'];
  /** All before `path` was read. */
  advance(path: string, suspects: readonly string[]): void;
  end(): void;
}

export interface VerifyOptions {
  readonly bookmark: Bookmark | undefined;
  readonly store: VerifiedStore;
  readonly access: Access;
  readonly signal: AbortSignal;
  readonly bytesPerSecond: number;
}

/** Reads a tree that does not change meanwhile, and describes its damage. */
export async function findDamage(
  data: string,
  { file, key, digest }: KeyedIndex,
  work: Work,
): Promise<string | undefined> {
  return describeDamage(
    { data, index: file, key, only: undefined, limit: rateLimit(Infinity), work },
    digest,
  );
}

async function describeDamage(
  verification: Verification,
  digest: string,
  isSuspect = true,
): Promise<string | undefined> {
  try {
    if ((await summarize(verification.index, verification.work)).digest !== digest)
      return 'its index is damaged';
    const [first, ...others] = isSuspect ? await findDifferences(verification) : [];
    if (first === undefined) return undefined;
    return `${quotePath(first)} differs from its checksum${others.length === 0 ? '' : `, as well as ${quotePaths(others)}`}`;
  } catch (error) {
    if (!isDamage(error)) throw error;
    return messageOf(error);
  }
}

/** Marks a damaged copy, and describes the damage. */
export async function verifyCopy(uid: string, options: VerifyOptions): Promise<string | undefined> {
  const { store, access, signal, bytesPerSecond, bookmark } = options;
  const { data, index } = copyPaths(store.directoryOf(uid), uid);
  const work = new Work(store.directoryOf(uid), { signal });
  const key = store.records.get(uid)?.whole?.key;
  if (key === undefined || store.isBehind(uid)) return undefined;
  const slowly = { data, index, key, only: undefined, limit: rateLimit(bytesPerSecond, signal), work };
  const suspects = await findDifferences(slowly, bookmark).catch(() => undefined);
  signal.throwIfAborted();
  const isComplete = suspects !== undefined && suspects.length < copierLimits.suspectsMax;
  const again = { ...slowly, only: isComplete ? new Set(suspects) : undefined, limit: rateLimit(Infinity) };
  return access.write([uid], { isUrgent: false }, async () => {
    await store.settle([uid]);
    const whole = store.records.get(uid)?.whole;
    if (whole === undefined || store.isBehind(uid)) return undefined;
    const damage = await describeDamage({ ...again, key: whole.key }, whole.digest, suspects?.length !== 0);
    if (damage !== undefined) store.markDamaged(uid);
    bookmark?.end();
    return damage;
  });
}

interface Verification {
  readonly data: string;
  readonly index: string;
  readonly key: string;
  /** Absent: it reads all files. */
  readonly only: ReadonlySet<string> | undefined;
  readonly limit: (bytes: number) => Promise<void>;
  readonly work: Work;
}

/** The paths that differ, at most `suspectsMax`. */
function findDifferences(verification: Verification, bookmark?: Bookmark): Promise<string[]> {
  const { only, work } = verification;
  const hasher = new Hasher(verification.key);
  const index = new IndexReader(verification.index);
  const { path: start = '', suspects = [] } = bookmark?.position ?? {};
  const paths = [...suspects];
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
      const mustRead = entry.size > 0 && entry.path >= start && only?.has(entry.path) !== false;
      if (mustRead) bookmark?.advance(entry.path, paths);
      if (known === undefined || !isAlike(known, entry)) paths.push(entry.path);
      else if (mustRead && !(await hasContent(tree, entry, known, hasher, verification)))
        paths.push(entry.path);
      if (work.isDue) await work.yield();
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
  entry: Entry,
  known: Entry,
  hasher: Hasher,
  { limit, work }: Verification,
): Promise<boolean> {
  const file = tree.openFile(entry);
  if (file === undefined) return false;
  try {
    for (const { block, data, hash } of hasher.read(file, known.size)) {
      if (!hash.equals(hashAt(known.hashes, block))) return false;
      work.countRead(data.length);
      await limit(data.length);
      await work.yield();
    }
    return true;
  } finally {
    fs.closeSync(file);
  }
}
