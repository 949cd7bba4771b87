// Offline commands often run with sudo, on a directory of the peer's user. The peer could not open files that belong to root.

import { existsSync, realpathSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { assertReadable } from '../../platform/fs/readable.ts';
import { bulkTool, run } from '../../platform/process/run.ts';

/**
 * Runs `work`, then gives the content of `directory` to its owner, also after a failure. A new directory gets the owner of its parent.
 * Throws FORBIDDEN if this user cannot read it.
 */
export async function keepingOwner<T>(directory: string, work: () => Promise<T>): Promise<T> {
  assertReadable(directory);
  const model = [directory, dirname(resolve(directory))].find((path) => existsSync(path));
  const owner = model === undefined ? undefined : statSync(model);
  if (process.getuid?.() !== 0 || owner === undefined || owner.uid === 0) return work();
  try {
    return await work();
  } finally {
    // A mistyped path must keep its owners. With -hP, chown follows no link that the owner has made.
    if (existsSync(`${directory}/LOCK`) && existsSync(`${directory}/log`))
      await run(['chown', '-RhP', `${owner.uid}:${owner.gid}`, realpathSync(directory)], bulkTool);
  }
}
