// A replica starts when the services on which it depends are reached at the URLs that it gets: on a new node, the proxy may start at the same moment.

import * as net from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

/** After which it starts all the same, in milliseconds: the proxy tells what it cannot serve. */
const patienceMs = 15_000;
/** Between two tries, in milliseconds. */
const pauseMs = 20;

/** Resolves when the proxy listens at all `urls`, or `isWanted` says no, or after a while. `urls` tells the newest ones each time. */
export async function untilReached(urls: () => readonly string[], isWanted: () => boolean): Promise<void> {
  const endMs = performance.now() + patienceMs;
  while (isWanted() && !(await areReached(urls())) && performance.now() < endMs) await sleep(pauseMs);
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
