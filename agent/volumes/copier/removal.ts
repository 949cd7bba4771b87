// Removes a tree in the copier's own process. A pass removes several small ones, which are not worth a child process each.

import { dirname, resolve } from 'node:path';
import { removalSteps } from '../../../src/platform/fs/remove-tree.ts';
import { Work } from './work.ts';

/** `path` need not exist. Mount points in it stay. */
export async function removeAll(path: string | Buffer, work?: Work): Promise<void> {
  const pace = work ?? new Work(dirname(path.toString()), {});
  for (const _ of removalSteps(typeof path === 'string' ? Buffer.from(resolve(path)) : path))
    if (pace.isDue) await pace.yield();
}
