import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { get } from 'node:http';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { afterEach, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { listenAt } from '../../src/server/api-listener.ts';
import { freePort } from '../transport/free-port.ts';
import { app, useApi } from './harness.ts';

useApi();

/** Of a peer without credentials. */
const plainListener = { accept: (socket: Socket, take: (socket: Socket) => void) => take(socket) };

const taken: Server[] = [];
afterEach(() => {
  for (const server of taken.splice(0)) server.close();
});

/** Holds the port there; false where this machine has no such address. */
async function take(host: string, port: number): Promise<boolean> {
  const server = createServer();
  taken.push(server);
  return new Promise((resolve) => {
    server.once('error', () => resolve(false));
    server.listen({ host, port }, () => resolve(true));
  });
}

const hasIpv6 = await take('::1', 0);

/** Status of the answer to a request there, or why there is none. */
function statusAt(host: string, port: number): Promise<number | string | undefined> {
  return new Promise((resolve) => {
    const request = get({ host, port, path: '/livez', agent: false }, (answer) => {
      answer.resume();
      resolve(answer.statusCode);
    });
    request.once('error', (error: NodeJS.ErrnoException) => resolve(error.code));
  });
}

test.skipIf(!hasIpv6)('an API at localhost is the same server on both loopback addresses', async () => {
  const port = await freePort();
  await listenAt(app, { host: 'localhost', port }, plainListener);
  expect([await statusAt('127.0.0.1', port), await statusAt('::1', port)]).toEqual([200, 200]);
  for (const host of ['127.0.0.1', '[::1]']) {
    const socket = new WebSocket(`ws://${host}:${port}/api/watch`);
    await once(socket, 'open');
    socket.terminate();
  }
  await app.close();
  expect([await statusAt('127.0.0.1', port), await statusAt('::1', port)]).toEqual([
    'ECONNREFUSED',
    'ECONNREFUSED',
  ]);
});

test.skipIf(!hasIpv6).each([
  { host: '127.0.0.1', other: '::1', named: '127.0.0.1' },
  { host: '::1', other: '127.0.0.1', named: '[::1]' },
])('a port that is taken at $host alone is told, and the other address is left', async (one) => {
  const port = await freePort();
  expect(await take(one.host, port)).toBe(true);
  await expect(listenAt(app, { host: 'localhost', port }, plainListener)).rejects.toMatchObject({
    code: 'CONFIG_INVALID',
    message: expect.stringContaining(`the API cannot listen at ${one.named}:${port} (`),
  });
  expect(await statusAt(one.other, port)).toBe('ECONNREFUSED');
});

test.skipIf(!hasIpv6)('an API at one address listens there alone', async () => {
  const port = await freePort();
  await listenAt(app, { host: '127.0.0.1', port }, plainListener);
  expect(await statusAt('127.0.0.1', port)).toBe(200);
  expect(await statusAt('::1', port)).toBe('ECONNREFUSED');
});

/** Connections to that port of 127.0.0.1 whose opening the system has not answered. */
function unanswered(port: number): number {
  const remote = `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  const lines = readFileSync('/proc/net/tcp', 'utf8').split('\n');
  return lines.filter((line) => line.includes(` ${remote} 02 `)).length;
}

const hasLongQueue = Number(readFileSync('/proc/sys/net/core/somaxconn', 'utf8')) >= 1_000;

test.skipIf(!hasLongQueue)('a thousand connections may come at once, before one is accepted', async () => {
  const port = await freePort();
  await listenAt(app, { host: '127.0.0.1', port }, plainListener);
  const clients = Array.from({ length: 1_000 }, () => connect({ host: '127.0.0.1', port }));
  await new Promise<void>((resolve) => process.nextTick(resolve)); // opened, and the event loop has not gone on
  expect(unanswered(port)).toBe(0);
  await Promise.all(clients.map((client) => once(client, 'connect')));
  for (const client of clients) client.destroy();
  await app.close();
});

/** A listener, and the server's end of the next connection. */
async function nextConnection(): Promise<{ port: number; accepted: Promise<Socket> }> {
  const port = await freePort();
  await listenAt(app, { host: '127.0.0.1', port }, plainListener);
  return { port, accepted: once(app.server, 'connection').then(([socket]) => socket as Socket) };
}

/** It connects, sends `text` and ends its half, all before the peer accepts the connection. */
function sendAndEnd(port: number, text: string): void {
  const script = `const socket = net.connect(${port}, '127.0.0.1').end(${JSON.stringify(text)}, () => process.exit())`;
  execFileSync(process.execPath, ['-e', script]);
}

test('a connection that ends without a word while it waits is closed', async () => {
  const { port, accepted } = await nextConnection();
  sendAndEnd(port, '');
  const socket = await accepted;
  await expect.poll(() => socket.destroyed).toBe(true);
});

test('a request that arrives while its connection waits is served', async () => {
  const { port } = await nextConnection();
  const served = once(app.server, 'request');
  sendAndEnd(port, 'GET /livez HTTP/1.1\r\nhost: localhost\r\n\r\n');
  expect(await served).toMatchObject([{ url: '/livez' }, {}]);
});
