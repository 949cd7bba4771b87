// Servers on loopback that write what a test dictates, valid HTTP or not.

import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';

export const upgrade = 'HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: x\r\n\r\n';

/** Calls `respond` when a request begins, and returns the origin. The test ends only after the client has closed its connections. */
export async function serveRaw(respond: (socket: Socket) => unknown): Promise<string> {
  const server = createServer((socket) => socket.on('error', () => {}).once('data', () => respond(socket)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(async () => void (await once(server.close(), 'close')));
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
