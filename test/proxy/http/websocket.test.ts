// WebSockets through the proxy.

import { once } from 'node:events';
import { expect, test } from 'vitest';
import { type RawData, WebSocket, WebSocketServer } from 'ws';
import { until } from '../../dispatcher/harness.ts';
import { startRig } from './rig.ts';

test('a WebSocket passes messages both ways, survives changes of routes, and is counted when it ends', async () => {
  const rig = await startRig();
  rig.route({ service: 'chat' });
  const server = await rig.serve('chat', (_, response) => response.end());
  const sockets = new WebSocketServer({ server });
  sockets.on('connection', (socket, { url }) => {
    socket.send(`hello ${url}`);
    socket.on('message', (data: RawData) => socket.send(data));
  });
  const client = new WebSocket(`ws://127.0.0.1:${rig.http}/room?a`);
  const next = async (): Promise<string> => String((await once(client, 'message'))[0]);
  expect(await next()).toBe('hello /room?a');
  rig.set({ 'route/route-0': null });
  rig.backends.replicas.clear();
  client.send('x'.repeat(100_000));
  expect((await next()).length).toBe(100_000);
  expect(rig.answered).toEqual([]);
  client.close();
  await until(() => rig.answered.length === 1);
  expect(rig.answered[0]).toMatchObject({ status: 101, service: 'chat' });
  expect(rig.answered[0]?.bytesOut).toBeGreaterThan(100_000);
  expect(rig.backends.outcomes).toEqual(['chat-0 served']);
});

test('a replica can ignore that a client wants to switch protocols, also with a large answer', async () => {
  const rig = await startRig();
  rig.route({ service: 'web' });
  await rig.serve('web', (_, response) => response.end('x'.repeat(8_000_000)));
  const { body } = await rig.ask('/', { headers: { connection: 'Upgrade', upgrade: 'websocket' } });
  expect(body.length).toBe(8_000_000);
});

test('a replica can refuse a WebSocket with an ordinary answer', async () => {
  const rig = await startRig();
  rig.route({ service: 'chat' });
  const server = await rig.serve('chat', (_, response) => response.writeHead(403).end('no'));
  server.on('upgrade', (_, socket) => {
    socket.end('HTTP/1.1 401 Unauthorized\r\nContent-Length: 2\r\n\r\nno');
  });
  const client = new WebSocket(`ws://127.0.0.1:${rig.http}/`);
  const [, response] = (await once(client, 'unexpected-response')) as [unknown, { statusCode: number }];
  expect(response.statusCode).toBe(401);
  client.on('error', () => {});
  client.terminate();
  await until(() => rig.answered.length === 1);
  expect(rig.answered[0]).toMatchObject({ status: 401, replica: 'chat-0' });
});
