// Connections between nodes: who may call, and who may answer.

import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { NodeTransport } from '../../agent/network/node-transport.ts';
import { saveAppPorts } from '../../src/platform/fs/app-ports-file.ts';
import type { Credentials } from '../../src/platform/pki/credentials.ts';
import type { Members } from '../../src/platform/pki/members.ts';
import { until } from '../e2e/until.ts';
import { keyOf, testCluster } from '../security/test-cluster.ts';
import { temporaryDirectory } from './rig.ts';

const cluster = await testCluster();
const agent = (name: string): Promise<Credentials> => cluster.credentialsOf({ role: 'agent', name });

/** A holder answers each connection with the name of its caller. */
function transportOf(
  credentials: Credentials | undefined,
  isHolder = false,
  members?: Members,
): NodeTransport {
  const transport = new NodeTransport({
    firstPort: 9_060,
    members: () => members,
    onConnection: (socket, from) => socket.end(from ?? 'anyone'),
    onChange: () => {},
    log: () => {},
  });
  const config = { credentials, insecure: false };
  void transport.configure({ ...config, listens: isHolder });
  onTestFinished(() => transport.configure({ ...config, listens: false }));
  return transport;
}

async function holder(
  credentials: Credentials | undefined,
  members?: Members,
): Promise<Parameters<NodeTransport['connect']>[0]> {
  const transport = transportOf(credentials, true, members);
  return { node: 'pi-2', address: '127.0.0.1', port: await until('it listens', () => transport.port) };
}

test('both sides learn the name of the other node', async () => {
  const to = await holder(await agent('pi-2'));
  const owner = transportOf(await agent('pi-1'));
  expect(await text(await owner.connect(to))).toBe('pi-1');
  await expect(owner.connect({ ...to, node: 'pi-3' })).rejects.toThrow('the certificate of agent pi-2');
});

test('a secure holder hangs up on plain text, peers, proxies, removed or replaced agents, and other clusters', async () => {
  const member = await agent('pi-1');
  const to = await holder(await agent('pi-2'), { 'pi-1': keyOf(member) });
  expect(await text(await transportOf(member).connect(to))).toBe('pi-1');
  const strangers = [await cluster.proxyOf('pi-1', member), await agent('pi-1'), await agent('pi-3')];
  const foreign = await (await testCluster()).credentialsOf({ role: 'agent', name: 'pi-1' });
  const peer = await cluster.credentialsOf({ role: 'peer', name: 'pi-1' });
  for (const credentials of [undefined, peer, ...strangers, { ...foreign, authorities: peer.authorities }]) {
    const socket = await transportOf(credentials).connect(to);
    let received = '';
    socket.on('data', (data) => (received += String(data))).on('error', () => {});
    socket.write('hello');
    await once(socket, 'close').catch(() => {});
    expect(received).toBe('');
  }
});

test('an expired certificate of a member is accepted', async () => {
  const old = await cluster.credentialsOf({ role: 'agent', name: 'pi-1' }, Date.parse('2001-01-01'));
  const to = await holder(await agent('pi-2'), { 'pi-1': keyOf(old) });
  expect(await text(await transportOf(old).connect(to))).toBe('pi-1');
});

test('nothing is sent to a removed node, or to a proxy in the place of its agent', async () => {
  const [own, other] = [await agent('pi-1'), await agent('pi-2')];
  await expect(transportOf(own, false, {}).connect(await holder(other))).rejects.toThrow('member');
  const proxy = await holder(await cluster.proxyOf('pi-2', other));
  await expect(transportOf(own).connect(proxy)).rejects.toThrow('the certificate of proxy pi-2');
});

test('an open connection ends when its node is removed', async () => {
  const caller = await agent('pi-1');
  let members: Members = { 'pi-1': keyOf(caller) };
  const transport = new NodeTransport({
    firstPort: 9_060,
    members: () => members,
    onConnection: (socket) => socket.write('open'),
    onChange: () => {},
    log: () => {},
  });
  const config = { credentials: await agent('pi-2'), insecure: false };
  await transport.configure({ ...config, listens: true });
  onTestFinished(() => transport.configure({ ...config, listens: false }));
  const socket = await transportOf(caller).connect({
    node: 'pi-2',
    address: '127.0.0.1',
    port: transport.port ?? 0,
  });
  await once(socket, 'data');
  const closed = new Promise((resolve) => socket.on('error', () => {}).once('close', resolve));
  members = {};
  transport.onMembers();
  await closed;
  expect(socket.destroyed).toBe(true);
});

test('plain text stays on the machine', async () => {
  const to = await holder(undefined);
  expect(await text(await transportOf(undefined).connect(to))).toBe('anyone');
  await expect(transportOf(undefined).connect({ ...to, address: 'pi-2.invalid' })).rejects.toThrow(
    'need TLS',
  );
});

test('it leaves its port to an app that publishes it later', async () => {
  const directory = temporaryDirectory();
  const transport = transportOf(undefined);
  await transport.configure({ credentials: undefined, insecure: false, listens: true, directory });
  const first = transport.port ?? 0;
  saveAppPorts(directory, [first, first + 1]);
  expect(await until('it has moved', () => transport.port !== first && transport.port)).toBeGreaterThan(
    first + 1,
  );
});
