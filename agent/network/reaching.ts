// Waits until a replica's dependencies are reachable at their URLs. On a new node, the proxy may be starting at the same time.

import { setTimeout as sleep } from 'node:timers/promises';
import { isListening } from '../../src/platform/net/sockets.ts';

/** After this long the replica starts anyway. The proxy reports what it cannot serve. */
const patienceMs = 15_000;
const pauseMs = 20;

/**
 * Resolves when the proxy listens at all `urls`, `isWanted` returns false, or on timeout. `urls` is called again for each
 * attempt.
 */
export const untilReached = (urls: () => readonly string[], isWanted: () => boolean): Promise<void> =>
  untilReady(() => areReached(urls()), isWanted);

/** Resolves when `isReady` returns true, `isWanted` returns false, or on timeout. */
export async function untilReady(
  isReady: () => boolean | Promise<boolean>,
  isWanted: () => boolean,
): Promise<void> {
  const endMs = performance.now() + patienceMs;
  while (isWanted() && !(await isReady()) && performance.now() < endMs) await sleep(pauseMs);
}

async function areReached(urls: readonly string[]): Promise<boolean> {
  const listening = await Promise.all(
    urls.map(async (url) => {
      const { protocol, hostname, port } = new URL(url);
      return protocol === 'udp:' || isListening({ host: hostname, port: Number(port || 80) });
    }),
  );
  return listening.every(Boolean);
}
