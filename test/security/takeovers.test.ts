// Which takeovers make a peer or an agent give way: real certificates, a real peer and its API, and records that no peer has signed.

import { createPublicKey } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { DesiredSet } from '../../agent/session/desired.ts';
import { PeerBook } from '../../agent/session/peers.ts';
import { Side } from '../../agent/session/side.ts';
import { forgetSigners } from '../../agent/session/signers-file.ts';
import { findTakeovers } from '../../src/features/alerts/find-takeovers.ts';
import { Sides } from '../../src/features/takeovers/sides.ts';
import { present } from '../../src/lib/assert.ts';
import { systemClock } from '../../src/lib/clock.ts';
import { Prng } from '../../src/lib/prng.ts';
import type { CommandBody } from '../../src/model/command.ts';
import type { TakeoverReply } from '../../src/model/takeover-schema.ts';
import { lineageOf, relationOf, type SignedTakeover, type Takeover } from '../../src/model/takeover.ts';
import { unfinishedSuffix } from '../../src/platform/fs/durable-file.ts';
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
import { secure } from '../state/roles.ts';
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

const keyOf = ({ privateKey }: Credentials): string => keyHashOf(createPublicKey(privateKey));

/** The peer pi-1 on the state of a secure cluster, in which pi-2 is a peer, too. */
class PeerSide {
  readonly lab = secure();
  removed: string[] = [];
  leader: string | null = 'pi-1';
  epoch = 0;
  own: SignedTakeover | undefined;
  credentials = agent;
  isDiskFull = false;

  constructor() {
    this.join('pi-1', 'own');
    this.join('pi-2', keyOf(peer));
    this.lab.register('pi-2');
  }

  join(name: string, key: string): void {
    this.lab.run({ kind: 'invite.create', invite: { id: key, role: 'peer', seconds: 60 } });
    const machine = { role: 'peer', name, key, box: '', authority: '', expires: facts.time } as const;
    const replaces = this.lab.state.security.credential('peer', name)?.key;
    this.apply({
      kind: 'machine.join',
      invite: key,
      machines: [{ ...machine, replaces }],
      sealed: { 1: '' },
    });
  }

  apply(command: CommandBody): void {
    expect(this.lab.refusal(command)).toBeUndefined();
  }

  /** What the cluster does after any end of a membership. */
  revoke(): void {
    this.removed = [facts.storeId];
    this.apply({ kind: 'machine.remove', role: 'peer', name: 'pi-2' });
  }

  takeOver(): void {
    const members = this.removed.length > 0 ? [] : [{ name: 'pi-2', storeId: facts.storeId }];
    const formers = [{ name: 'pi-2', api: facts.api }];
    this.epoch += 1;
    const [{ epoch }, { clusterId }] = [this, this.lab.state];
    this.own = sign({ clusterId, epoch, peer: 'pi-1', storeId: 'disk-1', formers }, this.own);
    this.apply({ kind: 'takeover.record', signed: this.own, members });
    if (members.length > 0) this.revoke();
  }

  sides(acts: string[] = [], self = 'pi-1'): Sides {
    const { state } = this.lab;
    const peers = ['1', '4'].map((n) => ({ id: `pi-${n}`, storeId: `disk-${n}`, api: `https://pi-${n}` }));
    const own = {
      clusterId: state.clusterId,
      epoch: this.epoch,
      view: state,
      cluster: () => ({ leader: this.leader, self, peers }),
      configuration: { removed: this.removed },
      gaveWayTo: undefined as SignedTakeover | undefined,
      giveWay: (signed: SignedTakeover) => {
        own.gaveWayTo = signed;
        acts.push('gives way');
      },
      propose: (command: CommandBody) => acts.push(this.lab.refusal(command) ?? command.kind),
    };
    return new Sides({
      peer: own as unknown as Peer,
      credentials: () => this.credentials,
      save: () => {
        if (this.isDiskFull) throw new Error('ENOSPC');
      },
      compare: async () => undefined,
      clock: systemClock,
      log: () => {},
    });
  }

  /** pi-2 takes over, and claims to have prevailed if this side has a takeover. */
  async meet(storeId = facts.storeId): Promise<string> {
    const acts: string[] = [];
    const overrules = lineageOf(this.own?.takeover).map(({ id }) => id);
    await this.sides(acts).consider(sign({ clusterId: this.lab.state.clusterId, storeId, overrules }));
    return acts.join();
  }
}

describe('a peer', () => {
  test('gives way to a member, but not once it is removed, whichever disk it names', async () => {
    const side = new PeerSide();
    expect(await side.meet()).toBe('gives way');
    side.revoke();
    expect(await side.meet('another')).toBe('takeover.rival');
    side.leader = null;
    expect(await side.meet()).toBe('');
  });

  test('trusts a key that may be new while it has no leader', async () => {
    const side = new PeerSide();
    side.revoke();
    side.leader = null;
    expect(await side.meet('another')).toBe('gives way');
  });

  test('reports a takeover in the epoch of its own recovery', async () => {
    const side = new PeerSide();
    side.revoke();
    side.epoch = 1;
    expect(await side.meet()).toBe('takeover.rival');
  });

  test.for([1, 2])(
    'gives way to a prevailing rival that it has left behind %i takeovers ago',
    async (times) => {
      const side = new PeerSide();
      for (let count = 0; count < times; count += 1) side.takeOver();
      expect(await side.meet()).toBe('gives way');
    },
  );

  const after = (command: CommandBody) => (side: PeerSide) => {
    side.takeOver();
    side.apply(command);
  };
  const dismissals: Record<string, (side: PeerSide) => void> = {
    'was removed before the takeover': (side) => {
      side.revoke();
      side.takeOver();
    },
    'was replaced before the takeover': (side) => {
      side.join('pi-2', 'new');
      side.removed = [facts.storeId];
      side.takeOver();
    },
    'was replaced after it': (side) => {
      side.takeOver();
      side.join('pi-2', 'new');
    },
    'was removed after it': after({ kind: 'takeover.remove', peer: 'pi-2' }),
    'has given way': after({ kind: 'takeover.return', peer: 'pi-2', step: 'gave-way' }),
    'has rejoined': after({ kind: 'takeover.return', peer: 'pi-2', step: 'rejoined' }),
    'has lost its node': after({ kind: 'node.delete', name: 'pi-2', force: true }),
  };

  test.for(Object.entries(dismissals))('lets no peer prevail that %s', async ([, dismiss]) => {
    const side = new PeerSide();
    dismiss(side);
    expect(await side.meet()).toBe('takeover.rival');
    expect([...findTakeovers({ view: side.lab.state })][0]).toMatchObject({
      summary: expect.stringContaining('here to keep this side'),
    });
    side.leader = null;
    expect(await side.meet('another')).toBe('');
    side.takeOver();
    expect(await side.meet()).toBe('takeover.rival');
  });

  test('with a full disk stops, and reports that it has given way only once that is saved', async () => {
    const [side, acts] = [new PeerSide(), []];
    const sides = side.sides(acts);
    side.isDiskFull = true;
    await expect(sides.consider(sign({ clusterId: side.lab.state.clusterId }))).rejects.toThrow('ENOSPC');
    expect(acts).toEqual(['gives way']);
    expect(() => sides.reply()).toThrow('ENOSPC');
    side.isDiskFull = false;
    expect(sides.reply().hasGivenWay).toBe(true);
  });

  test('responds to a peer that offers an earlier takeover, whose CA has been replaced since', async () => {
    const side = new PeerSide();
    side.takeOver();
    const earlier = present(side.own, 'it has taken over');
    side.takeOver();
    side.credentials = await (await testCluster()).credentialsOf({ role: 'peer', name: 'pi-1' });
    await expect(side.sides().consider(earlier)).resolves.toBeUndefined();
  });

  test('of a restored cluster forgets the rival in its backup', async () => {
    const side = new PeerSide();
    side.revoke();
    side.apply({ kind: 'takeover.rival', rival: sign({ clusterId: 'burnt' }).takeover });
    expect(() => side.sides().prevail()).toThrow('no rival');
    expect(await side.meet()).toBe('takeover.rival');
    expect([...findTakeovers({ view: side.lab.state })]).toHaveLength(1);
  });

  test('that has joined since the takeover does not prevail with a key that the rival cannot know', async () => {
    const side = new PeerSide();
    side.takeOver();
    await side.sides().consider(sign({ clusterId: side.lab.state.clusterId }));
    expect(() => side.sides([], 'pi-4').prevail()).toThrow('--peers https://pi-1');
    expect(side.sides().prevail().takeover.overrules).toHaveLength(1);
  });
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
  async function agentOf(nodeId: string, { urls = [facts.api], isSecure = true } = {}) {
    const directory = await tempDirectory();
    if (isSecure) await cluster.equip(directory, { role: 'agent', name: nodeId });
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
        configured: urls,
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
        timing: { takeoverWaitMs: 60_000 },
      });
      await side.start();
      return { side, desired, peers, directory };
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

  /** An agent whose leader has reported each of `lists`. */
  async function told(...lists: readonly { keys: string[]; removedDisks?: string[]; side?: string }[]) {
    const start = await agentOf('pi-1');
    const { side } = await start();
    side.onWelcome(welcome);
    for (const list of lists) side.onSigners({ type: 'signers', removedDisks: [], ...list });
    return start;
  }

  test('follows no removed peer, whichever disk that names, until a user chooses it on this machine', async () => {
    const start = await told(
      { keys: ['own', keyOf(peer)] },
      { keys: ['own'], removedDisks: [facts.storeId] },
    );
    const { side, directory } = await start();
    for (const takeover of [sign(), sign({ storeId: 'another' }), sign({ epoch: 0 })]) {
      side.consider(takeover);
      expect(side.onWelcome({ ...welcome, epoch: 1, takeover })).toContain('was removed');
    }
    expect((await start()).desired.version?.epoch).toBe(0);
    forgetSigners(directory);
    expect(side.onWelcome({ ...welcome, epoch: 1, takeover: sign() })).toContain('gives way');
  });

  /** The agent can still read its file `name`. */
  const failWrites = (directory: string, name: string): void =>
    mkdirSync(join(directory, `${name}${unfinishedSuffix}`));

  test('with a full disk remembers a removal, until a user chooses that peer', async () => {
    const { side, directory } = await (await told({ keys: ['own', keyOf(peer)] }))();
    side.onWelcome(welcome);
    failWrites(directory, 'signers.json');
    side.onSigners({ type: 'signers', keys: ['own'], removedDisks: [facts.storeId] });
    expect(side.onWelcome({ ...welcome, epoch: 1, takeover: sign() })).toContain('was removed');
    forgetSigners(directory);
    expect(side.onWelcome({ ...welcome, epoch: 1, takeover: sign() })).toContain('gives way');
  });

  test('with a full disk still stops for a takeover', async () => {
    const { side, directory } = await (await agentOf('pi-1'))();
    failWrites(directory, 'takeover.json');
    expect(side.onWelcome({ ...welcome, epoch: 1, takeover: sign() })).toContain('gives way');
    await side.left;
  });

  test('follows a member at once, and a peer that it does not know only when that leads', async () => {
    const known = await told({ keys: [keyOf(peer)] });
    (await known()).side.consider(sign());
    expect((await known()).desired.version?.epoch).toBe(1);

    const { side, peers } = await (await told({ keys: ['own'] }))();
    const takeover = sign({ api: 'https://127.0.0.1:2' });
    side.consider(takeover);
    expect([side.takeover, peers.urls]).toEqual([undefined, [facts.api, takeover.takeover.api]]);
    expect(side.onWelcome({ ...welcome, epoch: 1, takeover })).toContain('gives way');
  });

  test("accepts its own side's takeover after the signer was removed", async () => {
    const takeover = sign({ epoch: 0 });
    const start = await told({ keys: ['own'], removedDisks: [facts.storeId], side: takeover.takeover.id });
    expect((await start()).side.onWelcome({ ...welcome, takeover })).toBeUndefined();
  });

  /** Peers of an insecure cluster, which respond in this order. */
  async function peersWith(...replies: readonly Partial<TakeoverReply>[]): Promise<string[]> {
    let previous: Promise<unknown> = Promise.resolve();
    const servers = replies.map((reply) => {
      const turn = previous;
      const body = JSON.stringify({ hasGivenWay: false, epoch: 0, away: [], removedDisks: [], ...reply });
      const server = createServer((request, response) => {
        request.socket.once('close', () => server.emit('responded'));
        void turn.then(() => response.end(body));
      });
      previous = once(server, 'responded');
      onTestFinished(() => void server.close());
      return server.listen(0, '127.0.0.1');
    });
    await Promise.all(servers.map((server) => once(server, 'listening')));
    return servers.map((server) => `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  }

  test.for([
    ['ignores a peer that was removed while it was off', { removedDisks: [facts.storeId] }, undefined],
    ['follows a peer that no other has removed', {}, 'pi-2'],
    [
      'does not take the word of a peer that has recovered alone',
      { epoch: 1, removedDisks: [facts.storeId] },
      'pi-2',
    ],
  ] as const)('at its start %s', async ([, second, followed]) => {
    const urls = await peersWith({ signed: sign(), epoch: 1 }, second);
    const { side } = await (await agentOf('pi-1', { urls, isSecure: false }))();
    expect(side.takeover?.peer).toBe(followed);
  });

  test.for([
    ['refuses its leader if another peer has removed that', [facts.storeId], 'was removed'],
    ['follows it if none has', [], 'gives way'],
  ] as const)('that meets a takeover after its start %s', async ([, removedDisks, outcome]) => {
    const urls = await peersWith({}, { removedDisks });
    const { side, peers } = await (await agentOf('pi-1', { urls: urls.slice(0, 1), isSecure: false }))();
    peers.learn(urls);
    const offer = { ...welcome, epoch: 1, takeover: sign() };
    side.onWelcome(offer);
    await side.ask();
    await vi.waitFor(() => expect(side.onWelcome(offer)).toContain(outcome));
  });

  test('at its start follows the rival that has removed the other', async () => {
    const second = {
      signed: sign({ peer: 'pi-3', storeId: 'disk-3' }),
      epoch: 1,
      removedDisks: [facts.storeId],
    };
    const urls = await peersWith({ signed: sign(), epoch: 1 }, second);
    const { side } = await (await agentOf('pi-1', { urls, isSecure: false }))();
    expect(side.takeover?.peer).toBe('pi-3');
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
  const untilReady = () => until('the peer is ready', async () => (await call('/readyz')).status === 200);
  let running = await start();
  onTestFinished(() => running.stop());
  await until(
    'the peer has enrolled',
    async () => (await call('/api/tokens', undefined, own)).status === 200,
  );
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
