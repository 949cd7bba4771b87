// `GET /api/services/NAME/tunnel` on a peer that does not lead: it passes the connection on.

import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import type { Api } from '../../src/server/api/api.ts';
import { servingLimits } from '../../src/server/api/limits.ts';
import { FakeControlPlane } from './fake-control-plane.ts';
import { buildTestApi } from './rig.ts';

let leader: WebSocketServer;
let api: Api;

const notHere = (): never => {
  throw new Error('the leader has the agents');
};

const urlOf = (server: { address(): unknown }): string =>
  `//127.0.0.1:${(server.address() as AddressInfo).port}`;

beforeEach(async () => {
  leader = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  await once(leader, 'listening');
  const controlPlane = new FakeControlPlane();
  controlPlane.term = undefined;
  controlPlane.leader = `http:${urlOf(leader)}`;
  api = buildTestApi({
    controlPlane,
    tunnels: { find: notHere, open: notHere },
    bounds: { ...servingLimits, streamsPerClientMax: 1 },
  });
  await api.app.listen({ host: '127.0.0.1', port: 0 });
});

afterEach(async () => {
  await api.app.close();
  for (const client of leader.clients) client.terminate();
  leader.close();
});

/** A client that asks for a tunnel, and the connection that the leader gets for it. */
async function ask(): Promise<{ readonly client: WebSocket; readonly passed: WebSocket }> {
  const connected = once(leader, 'connection');
  const client = new WebSocket(`ws:${urlOf(api.app.server)}/api/services/web/tunnel`);
  client.on('error', () => {}); // it may be refused
  const [passed] = (await connected) as [WebSocket];
  return { client, passed };
}

test('a client that is refused leaves no connection to the leader', async () => {
  const first = await ask();
  await once(first.client, 'open');
  first.client.send('hello');
  expect(String((await once(first.passed, 'message'))[0])).toBe('hello');
  const second = await ask();
  const ended = once(second.passed, 'close');
  const [, answer] = (await once(second.client, 'unexpected-response')) as [unknown, IncomingMessage];
  expect(answer.statusCode).toBe(429);
  second.client.terminate();
  await ended;
});
