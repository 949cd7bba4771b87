// Waits until a replica's dependencies are reachable at their URLs. On a new node, the proxy may be starting at the same time.

import * as net from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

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
      return protocol === 'udp:' || isListening(hostname, Number(port || 80));
    }),
  );
  return listening.every(Boolean);
}

const isListening = (host: string, port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = net.connect({ host, port });
    const settle = (isThere: boolean): void => {
      socket.destroy();
      resolve(isThere);
    };
    socket.once('connect', () => settle(true));
    socket.once('error', () => settle(false));
  });
