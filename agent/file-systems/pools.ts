// The branches of a mergerfs pool: the directories whose files it shows together.
//
// A pool hides the failures of a branch. Its files are then absent, and a change succeeds if it does on any other branch.
//
// Only a pool that is a disk has marks on its branches, in `orion-volumes/.branches`. A volume within which a pool is
// mounted is held back while a branch lacks the directory that it had. After a user has given up a branch, kept data without
// checksums can be restored only into a new volume.

import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { isErrno, isInconclusive, messageOf } from '../../src/lib/errors.ts';
import { fsyncDirectorySync } from '../../src/platform/fs/durable-file.ts';
import { fileSystemOf, readMountTable } from '../../src/platform/fs/mount-table.ts';
import { poolType, readBranches } from '../../src/platform/fs/pool-mounts.ts';
import { birthTimeOf } from './birth-times.ts';

/** Undefined unless `path` is on mergerfs. Empty if that does not reveal them, or if this process cannot reach them. */
export function findBranches(path: fs.PathLike): readonly string[] | undefined {
  const table = readMountTable();
  const mount = fileSystemOf(fs.realpathSync.native(path), table);
  if (mount?.type !== poolType) return undefined;
  const branches = readBranches(mount, table);
  const failures = branches.map(failureToList);
  return failures.includes(undefined) && !failures.some((one) => isErrno(one, 'EACCES')) ? branches : [];
}

/** Undefined if `directory` can be listed. */
export function failureToList(directory: fs.PathLike): unknown {
  try {
    fs.readdirSync(directory);
    return undefined;
  } catch (error) {
    if (isInconclusive(error)) throw error;
    return error;
  }
}

/** A path that every branch may have. It has one character for each byte, and begins with a slash unless it is empty. */
export type PoolPath = string;

/** `directory` exists on a pool. */
export function poolPathOf(directory: fs.PathLike): PoolPath {
  const real = fs.realpathSync.native(directory, 'buffer');
  const { point = '', root = '/' } = fileSystemOf(real.toString(), readMountTable()) ?? {};
  const above = Buffer.from(root === '/' ? '' : root);
  return Buffer.concat([above, real.subarray(Buffer.byteLength(point))]).toString('latin1');
}

export const onBranch = (branch: string, path: PoolPath): Buffer =>
  Buffer.concat([Buffer.from(branch), Buffer.from(path, 'latin1')]);

/**
 * Calls `use` for each branch that has `path`, and throws the errors that the pool would hide. A branch that fails as a whole is left
 * out: it may have none of orion's files, which branch-marks.ts decides.
 */
export function onEachBranch(
  branches: readonly string[],
  path: PoolPath,
  use: (path: Buffer) => unknown,
): void {
  for (const branch of branches) {
    try {
      use(onBranch(branch, path));
    } catch (error) {
      if (isInconclusive(error)) throw error;
      if (isErrno(error, 'ENOENT', 'ENOTDIR') || failureToList(branch) !== undefined) continue;
      throw new Error(`the branch ${branch} of the pool fails: ${messageOf(error)}`, { cause: error });
    }
  }
}

export const syncOnBranches = (branches: readonly string[], directory: PoolPath): void =>
  onEachBranch(branches, directory, fsyncDirectorySync);

export function statOn(branch: string, path: PoolPath): fs.BigIntStats | undefined {
  try {
    return fs.lstatSync(onBranch(branch, path), { bigint: true });
  } catch (error) {
    if (isInconclusive(error)) throw error;
    return undefined;
  }
}

/** Identifies the file that a branch has at `path`, also after a reboot. */
export function fileIdOn(branch: string, path: PoolPath): string | undefined {
  const stats = statOn(branch, path);
  return stats && `${stats.ino}.${birthTimeOf(onBranch(branch, path).toString(), stats)}`;
}

/** Creates `directory` on `branch` as another branch has it. With a policy such as `epmfs`, the pool does not do that itself. */
export function extendTo(branch: string, directory: PoolPath, branches: readonly string[]): void {
  const model = branches.map((one) => statOn(one, directory)).find((one) => one?.isDirectory());
  if (model === undefined || statOn(branch, directory) !== undefined) return;
  extendTo(branch, dirname(directory), branches);
  const path = onBranch(branch, directory);
  fs.mkdirSync(path, 0o700);
  if (process.getuid?.() === 0) fs.lchownSync(path, Number(model.uid), Number(model.gid));
  fs.chmodSync(path, Number(model.mode));
}
