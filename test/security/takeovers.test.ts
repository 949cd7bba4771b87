// Which takeovers make a peer or an agent give way: real certificates, a real peer and its API, and records that no peer has signed.

import { createPublicKey } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { DesiredSet } from '../../agent/session/desired.ts';
import { PeerBook } from '../../agent/session/peers.ts';
import { Side } from '../../agent/session/side.ts';
import { Sides } from '../../src/features/takeovers/sides.ts';
import { systemClock } from '../../src/lib/clock.ts';
import { Prng } from '../../src/lib/prng.ts';
import { relationOf, type SignedTakeover, type Takeover } from '../../src/model/takeover.ts';
import { nodeHttp } from '../../src/platform/net/node-http.ts';
import { foundCluster } from '../../src/platform/pki/bootstrap.ts';
import { issueHere } from '../../src/platform/pki/certificate.ts';
import { CredentialFile, type Credentials } from '../../src/platform/pki/credentials.ts';
import { keyHashOf } from '../../src/platform/pki/public-key.ts';
import { newRecoveryKey } from '../../src/platform/pki/recovery-key.ts';
import { compareTakeovers } from '../../src/platform/pki/takeover-call.ts';
import { forgeryOf, signTakeover } from '../../src/platform/pki/takeovers.ts';
import { startPeer } from '../../src/server/main.ts';
import { recover } from '../../src/server/offline/recover.ts';
import type { Peer } from '../../src/server/peer/peer.ts';
import { freePorts } from '../e2e/ports.ts';
import { until } from '../e2e/until.ts';
import { tempDirectory } from '../storage/temp-directory.ts';
import { type TestCluster, testCluster } from './test-cluster.ts';

const facts = {
  clusterId: 'home',
  epoch: 1,
  peer: 'pi-2',
  storeId: 'disk-2',
  api: 'https://127.0.0.1:1',
  time: '2027-01-01T00:00:00.000Z',
  formers: [],
  staying: ['pi-2'],
  overrules: [],
};

let cluster: TestCluster;
let peer: Credentials;
let agent: Credentials;

beforeAll(async () => {
  cluster = await testCluster();
  peer = await cluster.credentialsOf({ role: 'peer', name: 'pi-2' });
  agent = await cluster.credentialsOf({ role: 'agent', name: 'pi-2' });
});

const sign = (changes: Partial<Takeover> = {}, previous?: SignedTakeover): SignedTakeover =>
  signTakeover({ ...facts, ...changes }, previous?.takeover, peer);

describe('a signature', () => {
  test('counts only if it is that of the named peer of this cluster', async () => {
    const by = (signer?: Credentials): string | undefined =>
      forgeryOf(signTakeover(facts, undefined, signer), agent);
    const namesake = await testCluster(cluster.domain);
    expect(by(peer)).toBeUndefined();
    expect(by()).toBe('it is not signed');
    expect(by(agent)).toContain('that of the agent pi-2');
    expect(by(await cluster.proxyOf('pi-2', agent))).toContain('that of the proxy pi-2');
    expect(by(await cluster.credentialsOf({ role: 'peer', name: 'pi-3' }))).toContain(
      'that of the peer pi-3',
    );
    expect(by(await namesake.credentialsOf({ role: 'peer', name: 'pi-2' }))).toContain('not signed by');
    expect(by({ ...peer, privateKey: agent.privateKey })).toBe('its signature is wrong');
    expect(by({ ...peer, certificates: ['nonsense'] })).toBe('its certificate cannot be read');
  });

  test('covers every field', () => {
    const signed = sign();
    for (const [field, value] of Object.entries(signed.takeover)) {
      const other = typeof value === 'object' ? [{ name: 'x', id: 'x' }] : `${value}1`;
      const takeover = { ...signed.takeover, [field]: other };
      expect([field, forgeryOf({ ...signed, takeover }, agent)]).toEqual([field, expect.any(String)]);
    }
  });

  test('is not needed in an insecure cluster', () => {
    expect(forgeryOf(signTakeover(facts, undefined, undefined), undefined)).toBeUndefined();
  });
});

test('a side gives way only to a descendant in a later epoch, or to a rival that has overruled it', () => {
  const [first, rival] = [sign(), sign()];
  const [second, rivalAgain] = [sign({ epoch: 2 }, first), sign({ epoch: 2 }, rival)];
  const chosen = sign({ overrules: [rival.takeover.id] }, first);
  const chosenToo = sign({ overrules: [first.takeover.id] }, rival);
  const seenBy = (own: SignedTakeover | undefined, other: SignedTakeover, epoch = own?.takeover.epoch ?? 0) =>
    relationOf(other.takeover, { clusterId: 'home', epoch, own: own?.takeover });
  expect([seenBy(undefined, first), seenBy(first, second), seenBy(rival, chosen)]).toEqual(
    Array(3).fill('supersedes'),
  );
  expect([
    seenBy(first, first),
    seenBy(second, first),
    seenBy(chosen, rival),
    seenBy(undefined, sign({ clusterId: 'other' })),
  ]).toEqual(Array(4).fill('past'));
  expect([seenBy(first, chosen), seenBy(undefined, first, 1)]).toEqual(Array(2).fill('continues'));
  expect([
    seenBy(first, rival),
    seenBy(first, rivalAgain),
    seenBy(rivalAgain, chosen),
    seenBy(chosen, chosenToo),
  ]).toEqual(Array(4).fill('rival'));
});

test.for([
  ['gives way to a member', {}, 'gives way'],
  ['goes on if it has removed the disk', { removed: facts.storeId }, 'takeover.rival'],
  ['goes on if it has revoked the key, whichever disk that names', { isMember: false }, 'takeover.rival'],
  ['trusts a key that may be new while it has no leader', { isMember: false, isLed: false }, 'gives way'],
  [
    'reports a takeover in the epoch of its own recovery',
    { epoch: 1, removed: facts.storeId },
    'takeover.rival',
  ],
] as const)('a peer %s', async ([, changes, expected]) => {
  const { epoch, removed, isMember, isLed } = {
    epoch: 0,
    removed: '',
    isMember: true,
    isLed: true,
    ...changes,
  };
  const credential = { key: keyHashOf(createPublicKey(peer.privateKey)) };
  const acts: string[] = [];
  const own = {
    clusterId: facts.clusterId,
    epoch,
    view: { security: { cluster: {}, credential: () => (isMember ? credential : undefined) } },
    cluster: () => ({ leader: isLed ? 'pi-1' : null }),
    hasRemoved: (storeId: string) => storeId === removed,
    giveWay: () => acts.push('gives way'),
    propose: ({ kind }: { kind: string }) => acts.push(kind),
  };
  await new Sides({
    peer: own as unknown as Peer,
    credentials: () => agent,
    save: () => {},
    compare: async () => undefined,
    clock: systemClock,
    log: () => {},
  }).consider(sign());
  expect(acts).toEqual([expected]);
});

describe('an agent', () => {
  const welcome = {
    type: 'welcome',
    protocol: 1,
    clusterId: 'home',
    heartbeatMs: 1,
    peers: [] as string[],
  } as const;

  /** Each call of the result is a start of the agent, which was last in epoch 0. */
  async function agentOf(nodeId: string): Promise<() => Promise<{ side: Side; desired: DesiredSet }>> {
    const directory = await tempDirectory();
    await cluster.equip(directory, { role: 'agent', name: nodeId });
    const version = { epoch: 0, term: 3, version: 9 };
    writeFileSync(
      join(directory, 'desired.json'),
      JSON.stringify({ format: 1, clusterId: 'home', version, set: [] }),
    );
    return async () => {
      const common = { directory, log: () => {} };
      const desired = new DesiredSet(directory, undefined);
      const peers = new PeerBook({
        ...common,
        configured: [facts.api],
        mayLeaveMachine: () => true,
        prng: new Prng(1),
      });
      const credentials = new CredentialFile(directory);
      const side = new Side({
        ...common,
        nodeId,
        desired,
        peers,
        credentials,
        lookup: () => {},
        timing: { takeoverWaitMs: 0 },
      });
      await side.start();
      return { side, desired };
    };
  }

  test('ignores a forged takeover, starts over after a signed one, and then refuses the old leader and a replay', async () => {
    const start = await agentOf('pi-1');
    const [signed, running] = [sign(), await start()];
    running.side.consider(signTakeover(facts, undefined, agent));
    expect((await start()).desired.version?.epoch).toBe(0);

    running.side.consider(signed);
    await running.side.left;
    const { side, desired } = await start();
    expect(desired.version).toEqual({ epoch: 1, term: 0, version: 0 });
    expect(side.onWelcome(welcome)).toContain('has yet to give way');
    side.consider(signed);
    expect(side.onWelcome({ ...welcome, epoch: 1, takeover: signed })).toBeUndefined();
  });

  test('that stays keeps its assignments, and follows no rival before that has prevailed', async () => {
    const start = await agentOf('worker');
    const [own, rival] = [sign({ staying: ['worker'] }), sign({ staying: ['worker'] })];
    expect((await start()).side.onWelcome({ ...welcome, takeover: own })).toBeUndefined();
    const { side, desired } = await start();
    expect(desired.version?.version).toBe(9);
    expect(side.onWelcome({ ...welcome, takeover: rival })).toContain('orion cluster prevail');
    const chosen = sign({ staying: ['worker'], overrules: [own.takeover.id] }, rival);
    expect(side.onWelcome({ ...welcome, takeover: chosen })).toContain('gives way');
  });
});

test('a peer refuses forged takeovers, ignores replayed ones, and gives way for good to a signed one', async () => {
  const root = await tempDirectory();
  const [port, raftPort] = await freePorts(2);
  const [configFile, dataDir, agentDir] = [
    join(root, 'cluster.toml'),
    join(root, 'peer'),
    join(root, 'agent'),
  ];
  const api = `https://127.0.0.1:${port}`;
  writeFileSync(
    configFile,
    `[cluster]\nname = "home"\ndiscovery = false\n[[peer]]\nid = "pi-1"\napi = "${api}"\nraft = "127.0.0.1:${raftPort}"\n`,
  );
  for (const directory of [dataDir, agentDir]) mkdirSync(directory);
  await foundCluster({
    peer: { name: 'pi-1', directory: dataDir },
    agent: { name: 'pi-1', directory: agentDir },
    addresses: ['127.0.0.1'],
    api: `127.0.0.1:${port}`,
    recoveryKey: newRecoveryKey().publicKey,
    nowMs: Date.now(),
    inviteSeconds: 900,
    issue: issueHere,
  });
  const [own, security] = [dataDir, agentDir].map((directory) => new CredentialFile(directory).current);
  const call = (path: string, body?: object, caller = security) =>
    nodeHttp.text(
      { target: api, security: caller },
      {
        ...(body && { method: 'POST', body: JSON.stringify(body) }),
        path,
        headers: {
          'content-type': 'application/json',
          connection: 'close',
          ...(caller === own && { 'orion-caller': 'admin ann' }),
        },
        signal: AbortSignal.timeout(60_000),
      },
    );
  const options = { configFile, id: 'pi-1', dataDir };
  const start = () =>
    startPeer({
      ...options,
      join: [],
      log: () => {},
      signal: new AbortController().signal,
      onFatal: () => {},
    });
  const untilReady = () =>
    until(
      'the peer is ready',
      async () =>
        JSON.parse((await call('/api/cluster', undefined, own)).body).level.active >= 5 &&
        (await call('/readyz')).status === 200,
    );
  let running = await start();
  onTestFinished(() => running.stop());
  await untilReady();
  await running.stop();
  await recover({ ...options, apply: true, lost: [] });
  running = await start();
  await untilReady();
  const first = (await compareTakeovers(api, { security }))?.signed;
  expect(first?.takeover).toMatchObject({ peer: 'pi-1', epoch: 1 });
  const next = { ...facts, peer: 'pi-1', clusterId: first?.takeover.clusterId ?? '', epoch: 2 };
  const signed = signTakeover(next, first?.takeover, own);
  const offer = async (offered: unknown, caller = security) =>
    (await call('/api/takeover/compare', { offered }, caller)).status;

  expect(await offer(signTakeover(next, first?.takeover, security))).toBe(403);
  expect(await offer(signTakeover(next, first?.takeover, undefined))).toBe(403);
  expect(await offer(signTakeover({ ...next, peer: 'pi-2' }, first?.takeover, peer))).toBe(403);
  expect(await offer({ ...first, takeover: signed.takeover })).toBe(403);
  expect(await offer(undefined, { ...peer, authorities: own?.authorities ?? [] })).toBe(403);
  expect(await offer({ ...signed, takeover: { epoch: 2 } })).toBe(422);
  expect(await offer(first)).toBe(200);
  expect(await offer(signTakeover({ ...next, clusterId: 'other' }, first?.takeover, own))).toBe(200);
  expect((await call('/api/takeover/prevail', {}, own)).status).toBe(409);
  expect((await call('/readyz')).status).toBe(200);

  expect(await compareTakeovers(api, { security, offered: signed })).toMatchObject({ hasGivenWay: true });
  await running.stop();
  running = await start();
  for (const path of ['/readyz', '/api/services?consistency=stale'])
    expect(await call(path, undefined, own)).toEqual({
      status: 503,
      body: expect.stringContaining('has given way'),
    });
});
