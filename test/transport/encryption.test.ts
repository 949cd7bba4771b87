// Links between peers of a locked cluster, of one that is converted, and those who are refused.

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect as connectPlain } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { expect, test } from 'vitest';
import { CredentialFile } from '../../src/platform/pki/credentials.ts';
import type { Identity } from '../../src/platform/pki/identity.ts';
import { FrameDecoder } from '../../src/server/transport/frames.ts';
import { type TestCluster, testCluster } from '../security/test-cluster.ts';
import { tempDirectory } from '../storage/temp-directory.ts';
import { freePort } from './free-port.ts';
import { TestPeer } from './rig.ts';

const home = await testCluster();
const peerOf = (name: string): Identity => ({ role: 'peer', name });

interface Secured {
  readonly peer: TestPeer;
  readonly file: CredentialFile;
}

/** Peers a and b: the first one dials. Absent credentials: it has none. */
async function pair(
  credentials: readonly [TestCluster | undefined, TestCluster | undefined],
  options: { readonly isConverting?: boolean; readonly names?: readonly [Identity, Identity] } = {},
): Promise<readonly [Secured, Secured]> {
  const ports = new Map([
    ['a', await freePort()],
    ['b', await freePort()],
  ]);
  const { isConverting = false, names = [peerOf('a'), peerOf('b')] } = options;
  const start = async (id: string, cluster: TestCluster | undefined, name: Identity): Promise<Secured> => {
    const file = new CredentialFile(await tempDirectory());
    if (cluster !== undefined) file.replace(await cluster.credentialsOf(name));
    const security = { credentials: file, isConverting: () => isConverting };
    return { peer: await new TestPeer({ id, ports, security }).start(), file };
  };
  const b = await start('b', credentials[1], names[1]);
  return [await start('a', credentials[0], names[0]), b];
}

const isLinked = async ({ peer }: Secured): Promise<void> => peer.until(() => peer.of('up').length > 0);

test('peers with credentials talk, and large messages come whole', async () => {
  const [a, b] = await pair([home, home]);
  await Promise.all([isLinked(a), isLinked(b)]);
  const data = randomBytes(3_000_000);
  a.peer.send(b.peer, { kind: 'forward', requestId: 1, term: 1, data } as never);
  await b.peer.until(() => b.peer.of('message').length > 0);
  const [received] = b.peer.of('message');
  expect(received?.message.kind === 'forward' && data.equals(received.message.data)).toBe(true);
  expect(a.peer.transport.stats().encrypted).toBe(1);
});

test.each<[string, () => Promise<readonly [Secured, Secured]>, RegExp]>([
  ['no credentials', () => pair([undefined, home]), /accepts only TLS/],
  ['another cluster', async () => pair([await testCluster(), home]), /not signed by the authority/],
  [
    'an authority of the same name',
    async () => pair([await testCluster(home.domain), home]),
    /not signed by/,
  ],
  [
    "an agent's certificate",
    () => pair([home, home], { names: [{ role: 'agent', name: 'a' }, peerOf('b')] }),
    /certificate is that of the agent of a/,
  ],
  [
    "another peer's certificate",
    () => pair([home, home], { names: [peerOf('c'), peerOf('b')] }),
    /claims to be a\b.*certificate of c\b/,
  ],
])('a peer with %s is refused', async (_, start, reason) => {
  const [a, b] = await start();
  const told = (): string =>
    [...b.peer.of('refused').map((refusal) => refusal.reason), ...a.peer.logs].join(' ');
  await expect.poll(told, { timeout: 60_000 }).toMatch(reason);
  expect([...a.peer.of('up'), ...b.peer.of('up')]).toEqual([]);
});

test('a caller without a certificate learns nothing of a locked peer', async () => {
  const [, b] = await pair([home, home]);
  const options = { port: b.peer.port, host: '127.0.0.1' };
  for (const socket of [connectPlain(options), connectTls({ ...options, rejectUnauthorized: false })]) {
    const decoder = new FrameDecoder();
    socket.on('data', (chunk: Buffer) => decoder.push(chunk));
    socket.write('nothing that a peer says');
    await once(socket, 'close');
    expect(decoder.next()).toEqual({ kind: 'frame', value: { kind: 'refused', reason: expect.any(String) } });
  }
});

test('while the cluster is converted links stay, and new ones are encrypted if both sides can', async () => {
  const [a, b] = await pair([undefined, undefined], { isConverting: true });
  const links = async (count: number): Promise<void> => {
    await a.peer.until(() => a.peer.of('up').length >= count);
    await b.peer.until(() => b.peer.of('up').length >= count);
  };
  await links(1);
  a.file.replace(await home.credentialsOf(peerOf('a')));
  expect(a.peer.send(b.peer, { kind: 'alarms', alarms: [] })).toBe(true);
  a.peer.transport.renewLink('b');
  await links(2);
  expect(a.peer.transport.stats().encrypted).toBe(0);
  b.file.replace(await home.credentialsOf(peerOf('b')));
  a.peer.transport.renewLink('b');
  await links(3);
  expect(a.peer.transport.stats().encrypted).toBe(1);
  a.file.replace(await home.credentialsOf(peerOf('a')));
  expect(a.peer.send(b.peer, { kind: 'alarms', alarms: [] })).toBe(true); // the link stands
});

test('a peer whose key is no longer that of a member loses its link, and gets no other', async () => {
  const ports = new Map([
    ['a', await freePort()],
    ['b', await freePort()],
  ]);
  const strangers = new Set<string>();
  const start = async (id: string): Promise<TestPeer> => {
    const credentials = new CredentialFile(await tempDirectory());
    credentials.replace(await home.credentialsOf(peerOf(id)));
    const security = { credentials, isConverting: () => false };
    return new TestPeer({ id, ports, security, isStranger: (name) => strangers.has(name) }).start();
  };
  const [b, a] = [await start('b'), await start('a')];
  await b.until(() => b.isUp(a));
  strangers.add('a');
  await a.until(() => a.of('refused').some(({ reason }) => reason.includes('not that of a member')));
  expect(b.turns(a)).toEqual({ up: 1, down: 1 });
});
