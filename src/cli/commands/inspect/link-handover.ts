// Passes a login link to a browser on this machine. Every user can read the arguments of a process, and could use the link first. So the
// browser gets a URL on loopback, which redirects only its own user, once.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { isOfOwnUser } from '../../../platform/net/private-ports.ts';

/** Time for a browser to start. */
const handoverMs = 30_000;

/** Calls `open` with the URL for the browser, and waits for its request, unless `open` throws. */
export async function handOver(link: string, open: (url: string) => Promise<void>): Promise<void> {
  const done = new AbortController();
  const server = createServer(({ socket }, response) => {
    if (isOfOwnUser(socket))
      response.writeHead(302, { location: link, 'cache-control': 'no-store' }).end(() => done.abort());
    else response.writeHead(403).end('Open the link that `orion ui` has printed.\n');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const timer = setTimeout(() => done.abort(), handoverMs);
  const ended = once(done.signal, 'abort');
  try {
    await open(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
    await ended;
  } finally {
    clearTimeout(timer);
    server.close().closeAllConnections();
  }
}
