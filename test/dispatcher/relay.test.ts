// An agent that speaks with the leader through another peer: `server` leads, a second gateway stands before it.

import { lookup } from 'node:dns';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { announcedCapabilities } from '../../src/model/capabilities.ts';
import { decodeFrame, encodeFrame } from '../../src/protocol/agent/tunnel-frames.ts';
import { Dispatcher } from '../../src/server/dispatcher/dispatcher.ts';
import { FakeControlPlane } from '../api/fake-control-plane.ts';
import { assignmentRow, serviceRow } from '../api/fake-rows.ts';
import { FakeClock } from '../lib/fake-clock.ts';
import { gateway, hello, liveness, peer, server as leader, until, useGateway } from './harness.ts';

useGateway();

let follower: Server;
let before: Dispatcher;
let plane: FakeControlPlane;

const urlOf = (server: Server): string => `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

beforeEach(async () => {
  plane = new FakeControlPlane();
  plane.term = undefined;
  plane.leader = urlOf(leader);
  before = new Dispatcher({
    controlPlane: plane,
    liveness: { sessionOpened: () => {}, sessionClosed: () => {}, heartbeat: () => {} },
    onEvent: () => {},
    lookup,
    clock: new FakeClock(),
    log: () => {},
  });
  follower = createServer();
  follower.on('upgrade', (request, socket, head) => {
    const upgrade = request.url === '/ws/tunnel' ? before.upgradeTunnel : before.upgrade;
    upgrade(request, socket, head);
  });
  await new Promise<void>((resolve) => follower.listen(0, '127.0.0.1', resolve));
});

afterEach(async () => {
  await before.close();
  await new Promise((resolve) => follower.close(resolve));
});

interface Relayed {
  readonly socket: WebSocket;
  readonly messages: { readonly type: string }[];
  readonly capabilities: () => unknown;
  readonly isClosed: () => boolean;
}

async function relayed(): Promise<Relayed> {
  const headers = { 'orion-relay': '1', 'orion-capabilities': announcedCapabilities };
  const socket = new WebSocket(`${urlOf(follower).replace('http', 'ws')}/ws`, { headers });
  const messages: { readonly type: string }[] = [];
  let capabilities: unknown;
  let closed = false;
  socket.on('upgrade', (response) => (capabilities = response.headers['orion-capabilities']));
  socket.on('message', (data: Buffer) => messages.push(JSON.parse(data.toString())));
  socket.on('close', () => (closed = true));
  await new Promise((resolve, reject) => {
    socket.once('open', resolve);
    socket.once('error', reject);
  });
  return { socket, messages, capabilities: () => capabilities, isClosed: () => closed };
}

test('its session is one with the leader: messages, pings, capabilities, and its end', async () => {
  const agent = await relayed();
  agent.socket.send(JSON.stringify(hello('n1')));
  await until(() => agent.messages.length >= 3);
  expect(agent.messages.map(({ type }) => type)).toEqual(['welcome', 'assignments', 'logs.keep']);
  expect(agent.capabilities()).toBe(announcedCapabilities);
  agent.socket.send(JSON.stringify({ type: 'heartbeat', timestamp: 1, metrics: { cpu: 0, memory: 0 } }));
  await until(() => liveness.includes('heartbeat n1'));
  const pong = new Promise((resolve) => agent.socket.once('pong', (data) => resolve(String(data))));
  agent.socket.ping('through');
  expect(await pong).toBe('through');
  agent.socket.terminate();
  await until(() => liveness.includes('closed n1'));
});

test('the last word of the leader arrives before the end', async () => {
  const agent = await relayed();
  agent.socket.send(JSON.stringify({ ...hello('n1'), protocol: 99 }));
  await until(agent.isClosed);
  expect(agent.messages).toEqual([expect.objectContaining({ type: 'refused' })]);
});

test('it ends when the leader ends it', async () => {
  const agent = await relayed();
  agent.socket.send(JSON.stringify(hello('n1')));
  await until(() => agent.messages.length >= 3);
  await gateway.close();
  await until(agent.isClosed);
  expect(gateway.sessions).toBe(0);
});

test('where the leader cannot be reached from there, either, the agent is redirected', async () => {
  const ended = createServer();
  await new Promise<void>((resolve) => ended.listen(0, '127.0.0.1', resolve));
  plane.leader = urlOf(ended);
  await new Promise((resolve) => ended.close(resolve));
  const agent = await relayed();
  agent.socket.send(JSON.stringify(hello('n1')));
  await until(agent.isClosed);
  expect(agent.messages).toEqual([expect.objectContaining({ type: 'redirect', leader: plane.leader })]);
});

test('a tunnel of the agent goes the same way, and its id is good for one connection', async () => {
  peer.write(
    { after: serviceRow('hello', 1) },
    { after: assignmentRow('hello-0', { node: 'n1', index: 0, state: 'running' }) },
  );
  const agent = await relayed();
  agent.socket.send(JSON.stringify(hello('n1')));
  await until(() => agent.messages.length >= 3);
  const clients = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => clients.close());
  await once(clients, 'listening');
  clients.on('connection', (one) => gateway.tunnels.open(one, gateway.tunnels.find('hello', 0), 'ann'));
  const client = new WebSocket(`ws://127.0.0.1:${(clients.address() as AddressInfo).port}`);
  const heard: Buffer[] = [];
  client.on('message', (data: Buffer) => heard.push(data));
  await once(client, 'open');
  client.send(JSON.stringify({ kind: 'forward', port: 'http' }));
  client.send(encodeFrame('input', 'sent before the agent is there'));
  await until(() => agent.messages.length >= 4);
  const { id } = agent.messages[3] as unknown as { readonly id: string };
  const open = (): WebSocket =>
    new WebSocket(`${urlOf(follower).replace('http', 'ws')}/ws/tunnel`, {
      headers: { 'orion-relay': '1', 'orion-tunnel': id },
    });
  const tunnel = open();
  const [first] = (await once(tunnel, 'message')) as [Buffer];
  expect(decodeFrame(first)?.data.toString()).toBe('sent before the agent is there');
  tunnel.send(encodeFrame('exit', '0'));
  tunnel.close();
  await once(client, 'close');
  expect(heard).toEqual([encodeFrame('exit', '0')]);
  await expect(once(open(), 'open')).rejects.toThrow('socket hang up');
});
