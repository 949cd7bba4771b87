// Makes the files of a synchronous volume durable on both nodes, before a move swaps their roles.
//
// DRBD does not wait for the mirror's flush. But a mirror flushes all completed writes before it takes a
// later one (K3 and K4 of drbd.ts). So one more write, whose own loss does not matter, waits for that flush.

import { bulkTool, tryRun } from '../../../src/platform/process/run.ts';

/**
 * `root`: where the image is mounted. Its times are not part of the volume, and changing them needs no free
 * space.
 */
export async function flushImage(root: string, signal?: AbortSignal): Promise<void> {
  for (const command of [
    ['sync', '-f'],
    ['touch', '-c'],
    ['sync', '-f'],
  ]) {
    const { error } = await tryRun([...command, root], { ...bulkTool, signal });
    if (error !== undefined) throw new Error(error.reason, { cause: error });
  }
}
