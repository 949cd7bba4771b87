// A slow link between a browser and the peers of a secure cluster: a CONNECT proxy that delays all bytes, including those of the
// TCP and TLS handshakes. It loses no packets, and has no slow start.

import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';

export interface LinkShape {
  readonly roundTripMs: number;
  /** In each direction, for all connections together. */
  readonly megabitsPerSecond: number;
}

export interface SlowLink {
  /** The option `proxy` of a browser context. */
  readonly proxy: { readonly server: string };
  readonly close: () => void;
}

/** It connects only to the URLs in `peers`. */
export async function startSlowLink(peers: readonly string[], shape: LinkShape): Promise<SlowLink> {
  const [up, down] = [createDirection(shape), createDirection(shape)];
  const server = createServer((_request, response) => response.writeHead(405).end());
  server.on('connect', ({ url }, browser: Duplex) => {
    const target = peers.map((peer) => new URL(peer)).find(({ host }) => host === url);
    if (target === undefined) {
      browser.destroy();
      return;
    }
    const peer = connect({ host: target.hostname, port: Number(target.port), noDelay: true });
    up(browser, peer);
    down(peer, browser);
    setTimeout(() => browser.write('HTTP/1.1 200 OK\r\n\r\n'), shape.roundTripMs);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  return { proxy: { server: `http://127.0.0.1:${port}` }, close: () => void server.close() };
}

function createDirection({ roundTripMs, megabitsPerSecond }: LinkShape): (from: Duplex, to: Duplex) => void {
  let busyUntilMs = 0;
  return (from, to) => {
    let delivered: Promise<unknown> = Promise.resolve();
    const carry = (bytes: number, deliver: () => unknown): void => {
      const nowMs = performance.now();
      busyUntilMs = Math.max(busyUntilMs, nowMs) + (bytes * 8) / (megabitsPerSecond * 1_000);
      delivered = Promise.all([delivered, sleep(busyUntilMs - nowMs + roundTripMs / 2)]).then(deliver);
    };
    from.on('data', (chunk: Buffer) => carry(chunk.length, () => to.write(chunk)));
    from.on('end', () => carry(0, () => to.end()));
    from.on('error', () => carry(0, () => to.destroy()));
  };
}
