// Syncs, renames and hard links that keep their promises on every file system. Code that handles volumes uses no others.
//
// FUSE reports success for a syncfs that it never passes on, and mergerfs also for the sync of a directory.

import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { isErrno } from '../../src/lib/errors.ts';
import { fsyncDirectorySync, replaceFile } from '../../src/platform/fs/durable-file.ts';
import { bulkTool, tryRun } from '../../src/platform/process/run.ts';
import { assertNoGap, markedRootOf, partsOf } from './branch-marks.ts';
import { poolPathOfEntry, renameInPool } from './pool-renames.ts';
import { extendTo, failureToList, poolPathOf, statOn, syncOnBranches } from './pools.ts';
import { traitsOf } from './traits.ts';
import { commitTransactions } from './zfs.ts';

/** Makes all that was written to the file system of `path` durable. */
export async function syncFileSystem(path: string, signal?: AbortSignal): Promise<void> {
  const sync = async (...args: string[]): Promise<void> => {
    const { error } = await tryRun(['sync', ...args], { ...bulkTool, signal });
    if (error !== undefined) throw new Error(error.reason, { cause: error });
  };
  const { isZfs, passesSyncs, branches = [] } = traitsOf(path);
  if (isZfs) await commitTransactions(fs.statSync(path).isDirectory() ? path : dirname(path), signal);
  await sync('-f', path);
  if (passesSyncs) return;
  if (branches.length === 0) return sync(); // Its server may write to any disk.
  const root = markedRootOf(path);
  const parts = root === undefined ? branches.filter((one) => !failureToList(one)) : partsOf(root);
  // A branch may itself be on FUSE, such as NTFS or another pool.
  await (parts.every((part) => traitsOf(part).passesSyncs) ? sync('-f', ...parts) : sync());
  assertNoGap(root);
}

/** Makes the entries of a directory durable: those that were created, renamed or removed. */
export function syncDirectory(path: string): void {
  fsyncDirectorySync(path);
  syncBranchesOf(path);
}

/** The rest of {@link syncDirectory}, for a caller that has synced the directory itself. */
export function syncBranchesOf(directory: fs.PathLike): void {
  const { branches = [] } = traitsOf(directory);
  if (branches.length === 0) return;
  syncOnBranches(branches, poolPathOf(directory));
  assertNoGap(markedRootOf(directory));
}

/** Replaces a small file atomically. Durable when it returns. */
export function writeFile(path: string, text: string): void {
  replaceFile(path, text, { flush: true, rename });
  syncDirectory(dirname(path));
}

/** Atomic, also for a directory on several branches. No service may be able to replace a parent of either path. */
export function rename(from: string | Buffer, to: string | Buffer): void {
  const [source, target] = [dirname(from.toString()), dirname(to.toString())];
  const { branches = [] } = traitsOf(source);
  if (branches.length > 0 && fs.statSync(source).dev === fs.statSync(target).dev)
    renameInPool(from, to, branches);
  else fs.renameSync(from, to);
}

/** A hard link. No service may be able to replace a parent of `to`. */
export function link(from: string | Buffer, to: string | Buffer): void {
  try {
    fs.linkSync(from, to);
  } catch (error) {
    const { branches = [] } = isErrno(error, 'EXDEV') ? traitsOf(from) : {};
    if (branches.length === 0) throw error;
    const [source, directory] = [poolPathOfEntry(from), dirname(poolPathOfEntry(to))];
    for (const branch of branches) if (statOn(branch, source)) extendTo(branch, directory, branches);
    fs.linkSync(from, to);
  }
}
