// A cluster that has just started reaches the feature level of its peers within seconds: a write that needs this level waits for it.

import { setTimeout as sleep } from 'node:timers/promises';
import type { OrionClient } from '../../../client/index.ts';
import { isOrionError } from '../../../lib/errors.ts';

/** How long a write waits, in milliseconds. */
const waitMs = 10_000;
const pollMs = 200;

type LevelSource = Pick<OrionClient, 'cluster'>;

/** Repeats `write` while the cluster refuses it only because its level has yet to rise: nothing was applied then. */
export async function onceLevelRises<T>(client: LevelSource, write: () => Promise<T>): Promise<T> {
  let deadline: number | undefined;
  for (;;) {
    try {
      return await write();
    } catch (error) {
      deadline ??= performance.now() + waitMs; // The first write may include a long upload.
      const isTooLow = isOrionError(error, 'LEVEL_TOO_LOW') && performance.now() < deadline;
      if (!isTooLow || !(await isRising(client))) throw error;
    }
    await sleep(pollMs);
  }
}

/** Whether no peer is too old for the higher level. A peer that is not connected may be about to start. */
async function isRising(client: LevelSource): Promise<boolean> {
  const { level, peers } = await client.cluster();
  return level !== undefined && peers.every((peer) => (peer.level ?? level.supported) >= level.supported);
}
