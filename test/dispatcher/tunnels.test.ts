// Tunnels end at once on the side of the client, also while it sends more than anybody takes.

import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { limits } from '../../src/lib/limits.ts';
import { decodeFrame, encodeFrame } from '../../src/protocol/agent/tunnel-frames.ts';
import { assignmentRow, serviceRow } from '../api/fake-rows.ts';
import { like } from '../wording.ts';
import { clock, events, type FakeAgent, gateway, joined, peer, server, useGateway } from './harness.ts';

useGateway();

let agent: FakeAgent;
let client: WebSocket;

beforeEach(async () => {
  peer.write(
    { after: serviceRow('hello', 1) },
    { after: assignmentRow('hello-0', { node: 'n1', index: 0, state: 'running' }) },
  );
  agent = await joined('n1');
  const clients = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => clients.close());
  await once(clients, 'listening');
  clients.on('connection', (one) => gateway.tunnels.open(one, gateway.tunnels.find('hello', 0), 'ann'));
  client = new WebSocket(`ws://127.0.0.1:${(clients.address() as AddressInfo).port}`);
  await once(client, 'open');
  client.send(JSON.stringify({ kind: 'forward', port: 'http' }));
});

test('a client hears of a node that does not connect', async () => {
  await agent.next('tunnel');
  clock.advance(limits.tunnelOpenMs);
  const [told] = (await once(client, 'message')) as [Buffer];
  expect(decodeFrame(told)?.data.toString()).toEqual(like('… node n1 did not connect …'));
  await once(client, 'close');
});

test('a program that ends does not wait for input on its way', async () => {
  const { id } = await agent.next('tunnel');
  const { port } = server.address() as AddressInfo;
  const tunnel = new WebSocket(`ws://127.0.0.1:${port}/ws/tunnel`, { headers: { 'orion-tunnel': id } });
  await once(tunnel, 'open');
  const input = encodeFrame('input', Buffer.alloc(limits.tunnelFrameBytesMax - 1));
  client.once('message', () => {
    for (let bytes = 0; bytes < 4 * limits.tunnelQueueBytesMax; bytes += input.length) client.send(input);
  });
  tunnel.send(encodeFrame('exit', '0'));
  tunnel.close();
  await once(client, 'close');
  expect(client.readyState).toBe(client.CLOSED);
});

test('a copy is recorded with its caller, replica and node, and a connection to a port is no event', async () => {
  await agent.next('tunnel');
  const copying = new WebSocket(client.url);
  await once(copying, 'open');
  onTestFinished(() => copying.terminate());
  copying.send(JSON.stringify({ kind: 'read', path: '/data' }));
  await agent.next('tunnel');
  expect(events.filter(({ regarding }) => regarding.kind === 'Service')).toMatchObject([
    { reason: 'FilesCopied', message: like('ann … replica 0 … n1') },
  ]);
});
