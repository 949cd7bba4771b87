// An app that writes to a share never runs twice.

import { describe, expect, test } from 'vitest';
import { ShareLeaseController } from '../../src/features/share-leases/controller.ts';
import { present } from '../../src/lib/assert.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { isolationOfReplica } from '../../src/model/services/leases.ts';
import { applyingApp } from './app-world.ts';
import { CopyWorld, mounting } from './copy-world.ts';

const share = { type: 'nfs', device: ':/notes', target: '/data' };
const ofEngine = { container: { shares: [share] } };
const mounted = { mounts: [{ source: '/mnt/nas/notes', target: '/data', shared: true }] };
const two = { voters: 2, peers: 2, nodes: 2 };
const three = { voters: 3, peers: 3, nodes: 3 };

class ShareWorld extends CopyWorld {
  size = three;
  /** The most processes of `db` that have run at once. */
  most = 0;
  readonly #controller = new ShareLeaseController({
    view: this.lab.state,
    size: () => this.size,
    isHeld: (node) => Promise.resolve(this.control.liveNodes.has(node) && !this.stalled.has(node)),
    propose: (term, body) => this.propose(term, body),
    nowMs: () => this.now,
    onError: (error) => this.errors.push(error),
  });

  constructor() {
    super();
    const { onChanges } = this;
    this.onChanges = (changes) => {
      onChanges(changes);
      this.#controller.onChanges(changes);
      this.most = Math.max(this.most, this.running('db').length);
    };
  }

  override async tick(ms?: number): Promise<void> {
    this.#controller.start(this.lab.term);
    this.#controller.tick();
    await super.tick(ms);
  }

  async deployDb(db: object, app: object = {}): Promise<void> {
    this.applyApp({ services: { db }, volumes: [], ...app });
    this.providePaths(db);
    await this.pass(5);
  }

  get isolation() {
    return isolationOfReplica(present(this.running('db')[0], 'db runs'));
  }

  get placed(): string[] {
    return this.rows().flatMap(({ spec, status }) => (status.state === 'lost' ? [] : spec.node));
  }

  get conditions(): string {
    return JSON.stringify(this.lab.state.services.get('db')?.status.conditions);
  }
}

async function start(db: object, size = three, app: object = {}): Promise<ShareWorld> {
  const world = new ShareWorld();
  world.size = size;
  world.newTerm();
  await world.deployDb(db, app);
  expect(world.placed).toEqual(['n1']);
  return world;
}

describe.each([
  ['a share of the engine', ofEngine],
  ['a shared mount', mounted],
])('the only writer of %s', (_title, db) => {
  test.each([true, false])('is replaced only after its lease; together: %s', async (together) => {
    const world = await start(db, three, { together });
    expect(world.isolation).toEqual({ onIsolation: 'stop', leaseSeconds: 60 });
    world.cut('n1');
    await world.pass(55);
    expect([world.placed, world.conditions]).toEqual([[], expect.stringContaining('lease of n1')]);
    await world.pass(10);
    expect(world.rows().map(({ spec }) => [spec.node, spec.shareLease])).toContainEqual(['n2', 'held']);
  });

  test('stops before its successor starts, in a rollout and in a drain', async () => {
    const world = await start(db);
    await world.deployDb({ ...db, env: { THEME: 'dark' } });
    const [node = ''] = world.placed;
    world.run({ kind: 'node.drain', name: node });
    await world.pass(10);
    expect(world.running('db').map(({ spec }) => [spec.revision, spec.node === node])).toEqual([[2, false]]);
    expect(world.most).toBe(1);
  });
});

test.each([
  ['only reads it', { container: { shares: [{ ...share, readOnly: true }] } }],
  ['mounts a path of the system', { mounts: [{ source: '/etc/localtime', target: '/t', shared: true }] }],
  ['may have several replicas', { ...ofEngine, replicas: 2 }],
])('a service that %s has no lease', async (_title, db) => {
  const world = await start(ofEngine);
  await world.deployDb(db);
  expect(world.running('db').length).toBeGreaterThan(0);
  expect(world.rows().filter(({ spec }) => spec.shareLease !== undefined)).toEqual([]);
});

test('a renamed service waits for the end of its former replica', async () => {
  const world = await start(ofEngine);
  world.run({ kind: 'node.schedule', name: 'n1', schedulable: false });
  world.applyApp({ services: { store: ofEngine }, volumes: [], prune: true });
  await world.tick();
  while (await world.commit());
  expect([world.rows().length, world.rows('store')]).toEqual([1, []]);
  await world.pass(5);
  expect(world.running('store')).toHaveLength(1);
});

describe('a service that is renamed while its node is cut off', () => {
  async function renamed(size: typeof three, afterSeconds: number, app: object = {}): Promise<ShareWorld> {
    const world = await start(ofEngine, size, app);
    world.cut('n1');
    await world.pass(afterSeconds);
    world.applyApp({ services: { store: ofEngine }, volumes: [], prune: true, ...app });
    return world;
  }

  test.each([0, 30])('waits for the lease of its former replica; renamed after %d s', async (seconds) => {
    const world = await renamed(three, seconds, { together: false });
    await world.pass(55 - seconds);
    expect(world.rows('store')).toEqual([]);
    await world.pass(10);
    expect(world.running('store')).toHaveLength(1);
  });

  test.each([true, false])('waits for `orion unbind` in a small cluster; together: %s', async (together) => {
    const world = await renamed(two, 30, { together });
    await world.pass(90);
    expect(world.rows('store')).toEqual([]);
    expect(JSON.stringify(world.lab.service('store').status.conditions)).toContain('`orion unbind store`');
    expect(world.run({ kind: 'service.unbind', name: 'store' }).kind).not.toBe('refused');
    await world.pass(3);
    expect(world.running('store')).toHaveLength(1);
  });

  test('follows a failover of its volume in a small cluster', async () => {
    const db = { container: { shares: [{ ...share, target: '/notes' }] }, ...mounting('data') };
    const world = new ShareWorld();
    world.size = two;
    world.newTerm();
    world.applyApp({ services: { db }, together: false });
    await world.pass(5);
    world.cut('n1');
    await world.pass(30);
    world.applyApp({ services: { store: db }, together: false, prune: true });
    expect(world.failOver()).toBeUndefined();
    await world.pass(5);
    expect(world.running('store')).toHaveLength(1);
  });

  test('waits for `orion unbind` also if it has a new volume on another node, and keeps that', async () => {
    const world = await start(ofEngine, two, { together: false });
    world.cut('n1');
    await world.pass(30);
    const store = { container: { shares: [{ ...share, target: '/notes' }] }, ...mounting('data') };
    const app = { services: { store, other: mounting('data') }, together: false, prune: true };
    world.applyApp(app);
    await world.pass(90);
    expect(world.row().status).toMatchObject({ phase: 'ready', node: 'n2' });
    expect(world.running('store')).toEqual([]);
    expect(world.run({ kind: 'service.unbind', name: 'store' }).kind).toBe('object');
    await world.pass(3);
    expect(world.running('store').map(({ spec }) => spec.node)).toEqual(['n2']);
  });

  test('does not hold up a service that has run beside it', async () => {
    const world = await start(ofEngine, two, { together: false });
    world.run({ kind: 'node.schedule', name: 'n1', schedulable: false });
    const app = { volumes: [], together: false, prune: true };
    world.applyApp({ ...app, services: { db: ofEngine, player: ofEngine } });
    await world.pass(5);
    world.cut('n1');
    await world.pass(30);
    world.applyApp({ ...app, services: { player: { ...ofEngine, env: { THEME: 'dark' } } } });
    await world.pass(10);
    expect(world.running('player').map(({ spec }) => spec.revision)).toEqual([2]);
  });
});

describe('a container with its own address', () => {
  const lan = { network: 'lan', driver: 'macvlan', subnet: '192.168.1.0/24', address: '192.168.1.53' };
  const db = { container: { lan: [lan] } };

  /** n2 is in another network. */
  async function inLan(fields: object = {}): Promise<ShareWorld> {
    const world = new ShareWorld();
    world.newTerm();
    for (const [at, net] of [1, 9, 1].entries()) {
      const links = [{ device: `eth${at}`, address: `192.168.${net}.${at + 2}/24` }];
      const facts = { arch: 'x64', gpus: [], disks: [], runtimes: [], lans: { links, networks: [] } };
      world.connect(`n${at + 1}`, { facts });
    }
    await world.deployDb({ ...db, ...fields }, { together: true });
    expect(world.placed).toEqual(['n1']);
    return world;
  }

  test('stops before its successor starts, which waits for the lease and needs an interface in the subnet', async () => {
    const world = await inLan();
    await world.deployDb({ ...db, env: { THEME: 'dark' } }, { together: true });
    expect([world.running('db')[0]?.spec.revision, world.most]).toEqual([2, 1]);
    world.cut('n1');
    await world.pass(55);
    expect(world.placed).toEqual([]);
    await world.pass(10);
    expect(world.placed).toEqual(['n3']);
    world.cut('n3');
    await world.pass(70);
    expect(world.conditions).toContain('no interface in 192.168.1.0/24');
  });

  test('keeps running without a quorum if it is a DNS server', async () => {
    const world = await inLan({ image: 'pihole/pihole' });
    await world.deployDb({ ...db, image: 'pihole/pihole:2' }, { together: true });
    expect([world.isolation, world.running('db')[0]?.spec.revision, world.most]).toEqual([{}, 2, 1]);
  });

  test('has one replica, and shares its address with no other service', async () => {
    const { lab } = await inLan();
    expect(lab.run({ kind: 'service.scale', name: 'db', replicas: 2 })).toMatchObject({
      message: expect.stringContaining('Only one container'),
    });
    expect(lab.run(applyingApp({ db, twin: db }))).toMatchObject({
      message: expect.stringContaining('has the address 192.168.1.53'),
    });
  });
});

describe('in a small cluster', () => {
  async function lost(db: object = ofEngine, app: object = {}): Promise<ShareWorld> {
    const world = await start(db, two, app);
    expect(world.isolation).toEqual({});
    world.cut('n1');
    await world.pass(400);
    expect(world.placed).toEqual([]);
    return world;
  }

  test('it has no lease, and goes on once its node is back', async () => {
    const world = await lost();
    world.connect('n1');
    await world.pass(3);
    expect([world.placed, world.lab.node('n1').status.leases, world.most]).toEqual([['n1'], undefined, 1]);
  });

  test.each<[CommandBody]>([
    [{ kind: 'service.unbind', name: 'db' }],
    [{ kind: 'node.delete', name: 'n1', force: true }],
  ])('it continues elsewhere after %j', async (command) => {
    const world = await lost();
    expect(world.conditions).toContain('`orion unbind db`');
    expect(world.run(command).kind).not.toBe('refused');
    await world.pass(3);
    expect(world.placed).toEqual(['n2']);
  });

  test('it follows a failover of the volumes of its app', async () => {
    const services = { db: ofEngine, cache: mounting('data') };
    const world = await lost(ofEngine, { services, together: true });
    expect(world.failOver()).toBeUndefined();
    await world.pass(5);
    expect(world.placed).toEqual(['n2']);
  });

  test.each([true, false])('a third voter brings a lease, once the agent has it: %s', async (isHeard) => {
    const world = await start(ofEngine, two);
    const [before] = world.rows();
    if (!isHeard) world.stalled.add('n1');
    world.size = three;
    await world.pass(5);
    expect([world.rows()[0]?.metadata.name, world.isolation.leaseSeconds]).toEqual([
      before?.metadata.name,
      60,
    ]);
    world.cut('n1');
    await world.pass(120);
    expect(world.placed).toEqual(isHeard ? ['n2'] : []);
  });
});
