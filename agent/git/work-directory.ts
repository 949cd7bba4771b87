// The directory in which one commit is prepared. It is the agent's, and its parts `checkout` and `plan` are the git user's.
//
// Why du(1): it follows no link even while the tree changes, and handles trees of any depth.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { OrionError } from '../../src/lib/errors.ts';
import { sleep } from '../../src/lib/until.ts';
import { mebibytes } from '../../src/model/quantity.ts';
import { removeTree } from '../../src/platform/fs/remove-tree.ts';
import { bulkTool, tryRun } from '../../src/platform/process/run.ts';
import { withinFreeSpace } from '../sources/disk-space.ts';
import { gitLimits } from './limits.ts';
import type { CallContext } from './remote.ts';

const parentIn = (directory: string): string => join(directory, 'git');

/** Removes those that a killed agent has left in its `directory`. */
export async function removeWorkDirectories(directory: string): Promise<void> {
  await removeTree(parentIn(directory)).catch(() => {});
}

/** Aborts `use` when the directory is too large (`TOO_LARGE`) or the disk is full, and removes the directory afterwards. */
export async function withWorkDirectory<T>(
  { directory, sandbox: { user }, signal }: CallContext,
  use: (work: string, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  fs.mkdirSync(parentIn(directory), { recursive: true, mode: 0o700 });
  const work = fs.mkdtempSync(`${parentIn(directory)}/`);
  const size = new AbortController();
  const watching = watchSize(work, size.signal).catch((error: unknown) => size.abort(error));
  try {
    fs.chmodSync(work, 0o755);
    for (const name of ['checkout', 'plan']) {
      fs.mkdirSync(join(work, name));
      if (user !== undefined) fs.lchownSync(join(work, name), user.uid, user.gid);
    }
    const problem = new Error(`the disk of ${directory} is too full for the checkout: free some space`);
    return await withinFreeSpace(
      { directory, signal: AbortSignal.any([signal, size.signal]), problem },
      (bounded) => use(work, bounded),
    );
  } finally {
    size.abort();
    await watching;
    await removeTree(work).catch(() => {}); // The next agent tries again.
  }
}

async function watchSize(work: string, signal: AbortSignal): Promise<never> {
  const { sizePollMs, workBytesMax } = gitLimits;
  for (;;) {
    await sleep(sizePollMs, { signal });
    // du fails if a file vanishes meanwhile, and still prints the sum.
    const { stdout } = await tryRun(['du', '-sk', work], { ...bulkTool, signal });
    if (Number.parseInt(stdout, 10) * 1_024 > workBytesMax)
      throw new OrionError('TOO_LARGE', `the commit needs more than ${mebibytes(workBytesMax)} on disk`);
  }
}
