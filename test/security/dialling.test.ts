// Connections to peers over TLS, as agents open them.

import { lookup } from 'node:dns';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { openWebSocket } from '../../src/platform/net/peer-sockets.ts';
import { testCluster } from './test-cluster.ts';

test('a peer that takes the connection and says nothing, as a paused one does, is given up in time', async () => {
  const sockets: Socket[] = [];
  const server = createServer((socket) => void sockets.push(socket)).listen(0, '127.0.0.1');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const security = await (await testCluster()).credentialsOf({ role: 'agent', name: 'pi-1' });
  const target = `http://127.0.0.1:${port}`;
  const socket = openWebSocket({ target, security }, '/ws', { lookup, handshakeTimeout: 50 });
  const [error] = await once(socket, 'error').catch((thrown: unknown) => [thrown]);
  expect(error).toMatchObject({ message: 'Opening handshake has timed out' });
});
