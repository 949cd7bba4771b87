// A cluster that has just started reaches the feature level of its peers within seconds: a write that needs this level waits for it.

import { setTimeout as sleep } from 'node:timers/promises';
import type { OrionClient } from '../../../client/index.ts';
import { isOrionError } from '../../../lib/errors.ts';
import type { ClusterView } from '../../../protocol/api/api.ts';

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
      if (!isTooLow || !isRising(await client.cluster())) throw error;
    }
    await sleep(pollMs);
  }
}

/** For a command that plans by the level. Returns when the cluster has `level`, or will not have it soon. */
export async function awaitLevel(client: LevelSource, level: number): Promise<void> {
  for (const deadline = performance.now() + waitMs; performance.now() < deadline; await sleep(pollMs)) {
    const cluster = await client.cluster();
    if ((cluster.level?.active ?? level) >= level || !isRising(cluster)) return;
  }
}

/** Whether no peer is too old for the higher level. A peer that is not connected may be about to start. */
function isRising({ level, peers }: ClusterView): boolean {
  return level !== undefined && peers.every((peer) => (peer.level ?? level.supported) >= level.supported);
}
