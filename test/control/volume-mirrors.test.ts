// The leader's side of synchronous volumes, with scripted reports. test/sim/whole/mirrors/ has the races.

import { describe, expect, test } from 'vitest';
import { ownerStep } from '../../agent/volumes/devices/link.ts';
import { nextOperationStep } from '../../src/features/volumes/control/operation-steps.ts';
import { ordersByNode } from '../../src/features/volumes/control/orders.ts';
import { obstacleToOperation } from '../../src/model/volumes/operations.ts';
import type { DeviceOrder, DeviceReport } from '../../src/protocol/agent/device-orders.ts';
import { rowsOf } from '../../src/server/state/rows.ts';
import { CopyWorld, mounting } from './copy-world.ts';
import { nodes } from './data-world.ts';

const synchronous = { name: 'data', sync: true, size: '64Mi' };
const machine = { arch: 'x64', gpus: [], disks: [], runtimes: [] };
const able = { facts: { ...machine, sync: {} } };
const unable = { facts: { ...machine, sync: { problem: 'it has no DRBD' } } };
const weak = { facts: { ...machine, sync: { weakness: 'it has zfs' } } };
const accepting = { ...synchronous, weakSync: true };

interface Setup {
  readonly agents?: Record<string, Parameters<CopyWorld['connect']>[1]>;
  readonly volumes?: readonly (Record<string, unknown> & { name: string })[];
  /** By node: how its reports differ from those of a node that does all at once. */
  readonly says?: Record<string, Partial<DeviceReport>>;
}

type World = CopyWorld & Required<Pick<Setup, 'says'>> & { readonly uptimesMs: Record<string, number> };

/** The app has run on n1 with plain volumes, and with copies on n2, before it asks for `volumes`. */
async function start({ agents = {}, volumes = [synchronous], says = {} }: Setup = {}): Promise<World> {
  const services = { db: mounting(...volumes.map(({ name }) => name)) };
  const world: World = Object.assign(await CopyWorld.with({ services }), {
    says,
    uptimesMs: {},
  });
  const [connect, onReport] = [world.connect.bind(world), world.states.onReport.bind(world.states)];
  const reports = new Map<string, DeviceReport[]>();
  world.connect = (node) => connect(node, agents[node] ?? able);
  world.states.onReport = (node, state) => {
    reports.set(node, answersOf(world, node) ?? reports.get(node) ?? []);
    const uptimeMs = world.uptimesMs[node];
    const clock = uptimeMs === undefined ? undefined : { wallMs: world.states.wallMs(), uptimeMs };
    onReport(node, { ...state, devices: reports.get(node), clock });
  };
  for (const node of nodes) world.connect(node);
  expect(world.applyApp({ services, volumes }).kind).not.toBe('refused');
  await world.pass(6);
  return world;
}

const answersOf = (world: World, node: string): DeviceReport[] | undefined =>
  ordersByNode(world.facts)
    .get(node)
    ?.devices?.flatMap((order): DeviceReport | [] => {
      const { name, uid, epoch, owner, device, sizeBytes, peer } = order;
      const isOwner = owner === node;
      if (isOwner && order.promotes !== undefined)
        world.disk(node).directories.set(name, { name, uid, epoch });
      if (isOwner ? (device ?? sizeBytes) === undefined : order.isUnneeded) return [];
      const report: DeviceReport = {
        name,
        uid,
        link: device?.link,
        phase: peer !== undefined ? 'complete' : device?.isCurrent ? 'broken' : 'ready',
        capacityBytes: sizeBytes ?? 0,
        ...(isOwner ? { drafted: sizeBytes === undefined ? 'directory' : 'device' } : { whole: device?.id }),
      };
      return Object.assign(report, world.says[node]);
    });

/** The owner, the mirror and its state, and the holders. */
function roles(world: World): string {
  const { node, mirror, holders = [] } = world.row().status;
  return `${node}, ${mirror === undefined ? 'plain' : `${mirror.node ?? 'none'} ${mirror.state}`}, ${holders.join(' ')}`;
}

const replicas = ({ lab }: World): { id: string; isSync: unknown; onIsolation: unknown }[] =>
  [...lab.state.assignments.values()]
    .filter(({ spec }) => spec.desired === 'running')
    .map(({ metadata, spec }) => ({
      id: metadata.name,
      isSync: spec.volumes?.[0]?.isSync,
      onIsolation: spec.onIsolation,
    }));

test.each([
  { from: { name: 'data' }, to: synchronous, after: 'n1, n3 current, n2', isSync: true, images: 2 },
  { from: synchronous, to: { name: 'data' }, after: 'n1, plain, n2', isSync: undefined, images: 0 },
])(
  'a conversion waits for the draft, and then restarts the service: $after',
  async ({ from, to, after, isSync, images }) => {
    const world = await start({ volumes: [from] });
    const [before, id] = [roles(world), replicas(world)[0]?.id];
    world.says['n1'] = { drafted: undefined };
    world.applyApp({ volumes: [to] });
    await world.pass(3);
    expect([roles(world), replicas(world)]).toMatchObject([before, [{ id }]]);
    world.says['n1'] = {};
    await world.pass(6);
    expect([roles(world), replicas(world), world.where()]).toMatchObject([
      after,
      [{ isSync, onIsolation: undefined }],
      ['db@n1'],
    ]);
    expect(replicas(world)[0]?.id).not.toBe(id);
    expect([...world.states.current.values()].flatMap(({ devices = [] }) => devices)).toHaveLength(images);
  },
);

describe('the mirror', () => {
  test.each<[string, Setup, string]>([
    ['is the node without a copy', {}, 'n1, n3 current, n2'],
    ['displaces the holder if only that has DRBD', { agents: { n3: unable } }, 'n1, n2 current, n3'],
    ['is missing if no other node has DRBD', { agents: { n2: unable, n3: unable } }, 'n1, none missing, n2'],
    ['needs an owner with DRBD', { agents: { n1: unable } }, 'n1, plain, n2'],
    ['is not current before it has flushed', { says: { n3: { phase: 'syncing' } } }, 'n1, n3 syncing, n2'],
    [
      'is not current before the owner is bound',
      { says: { n1: { phase: 'syncing' } } },
      'n1, n3 syncing, n2',
    ],
    ['is not current in another link', { says: { n3: { link: 1 } } }, 'n1, n3 missing, n2'],
  ])('%s', async (_, setup, expected) => {
    expect(roles(await start(setup))).toBe(expected);
  });

  test.each<[string, (world: World) => unknown, number, string]>([
    ['stays during a reboot', (world) => world.kill('n3'), 50, 'n1, n3 missing, n2'],
    ['is replaced after a minute', (world) => world.kill('n3'), 70, 'n1, n2 current, n2'],
    [
      'does not go to a full node',
      (world) => [world.kill('n3'), world.spareBytes.set('n2', 1e6)],
      70,
      'n1, n3 missing, n2',
    ],
    [
      'leaves a draining node',
      (world) => world.run({ kind: 'node.drain', name: 'n3' }),
      5,
      'n1, n2 current, n2',
    ],
    ['is promoted before the owner is down', (world) => world.kill('n1'), 4, 'n3, n1 missing, n2'],
    [
      'replaces an owner that has rebooted',
      (world) => (world.says['n1'] = { phase: 'closed' }),
      2,
      'n3, n1 missing, n2',
    ],
    [
      'stays current if both are down',
      (world) => [world.kill('n1'), world.kill('n3')],
      120,
      'n1, n3 current, n2',
    ],
  ])('%s', async (_, strike, seconds, expected) => {
    const world = await start();
    strike(world);
    await world.pass(seconds);
    expect(roles(world)).toBe(expected);
  });

  test('keeps the only copy while a former holder discards its own', async () => {
    const world = await start();
    world.kill('n2');
    world.run({ kind: 'node.drain', name: 'n2' });
    await world.pass(15);
    world.run({ kind: 'node.schedule', name: 'n2', schedulable: true });
    world.connect('n2');
    await world.pass(1);
    expect(roles(world)).toBe('n1, n3 current, n3');
    await world.pass(4);
    expect([roles(world), world.copies()]).toEqual(['n1, n3 current, n2', ['n2']]);
  });
});

test.each([
  { files: { failover: { afterSeconds: 10, maxAgeSeconds: 100 } }, mirror: 'n2', early: [], late: ['db@n2'] },
  { files: { failover: 'manual' }, mirror: 'n2', early: [], late: [] },
  { files: { cache: true }, mirror: 'n3', early: ['db@n3'], late: ['db@n3'] },
])('a mixed group fails over as its other volume allows: $files', async ({ files, mirror, early, late }) => {
  const world = await start({ volumes: [synchronous, { name: 'files', ...files }] });
  expect(roles(world)).toBe(`n1, ${mirror} current, n2`);
  world.kill('n1');
  await world.pass(7);
  expect(world.where()).toEqual(early);
  await world.pass(100);
  expect(world.where()).toEqual(late);
});

test('an owner that has rebooted keeps a group with a library that only it has', async () => {
  const world = await start({ volumes: [synchronous, { name: 'files', copies: 0 }] });
  world.says['n1'] = { phase: 'closed', link: world.row().status.device?.link };
  await world.pass(5);
  expect([world.where(), world.events('VolumeEmptied')]).toEqual([['db@n1'], []]);
});

test.each([
  { isCopyNewer: false, says: {}, to: 'n3', age: /the mirror is 2 min/ },
  { isCopyNewer: true, says: {}, to: 'n2', age: /the copy is (10\d s|1 min)/ },
  { isCopyNewer: false, says: { whole: undefined }, to: 'n2', age: /the copy is 2 min/ },
])('with a stale mirror, only a user fails over: $age', async ({ isCopyNewer, says, to, age }) => {
  const world = await start();
  if (!isCopyNewer) world.lagging.add('n2');
  world.kill('n3');
  await world.pass(25);
  world.kill('n1');
  world.says['n3'] = says;
  world.connect('n3');
  await world.pass(100);
  expect([roles(world), world.failOver()]).toEqual(['n1, n3 missing, n2', undefined]);
  await world.pass(3);
  expect([world.where(), world.events('VolumeFailedOver')]).toEqual([
    [`db@${to}`],
    [expect.stringMatching(age)],
  ]);
  expect(world.row().status.device).toMatchObject({ since: 2, keepsBefore: 2 });
});

const orderOn = (world: World, node: string): DeviceOrder | undefined =>
  ordersByNode(world.facts).get(node)?.devices?.[0];

describe('after a power cut of both nodes', () => {
  /** The mirror has returned, and reports `says`. */
  async function cutBoth(says: Partial<DeviceReport>, uptimeMs = 1_000): Promise<World> {
    const world = await start();
    await world.pass(20);
    for (const node of ['n1', 'n3']) world.kill(node);
    await world.pass(15);
    [world.says['n3'], world.uptimesMs['n3']] = [says, uptimeMs];
    world.connect('n3');
    await world.pass(30);
    return world;
  }

  test.each<[string, Partial<DeviceReport>, number, string]>([
    ['a write-through mirror takes over', { isSuspect: true, isWriteThrough: true }, 1_000, 'n3'],
    ['any other waits', { isSuspect: true }, 1_000, 'n1'],
    ['unless it has closed its image', { isSuspect: false }, 1_000, 'n3'],
  ])('%s', async (_, says, uptimeMs, owner) => {
    expect((await cutBoth(says, uptimeMs)).row().status.node).toBe(owner);
  });

  test('the owner is preferred to a mirror that may lack writes', async () => {
    const world = await cutBoth({ isSuspect: true });
    const { device, epoch } = world.row().status;
    world.says['n1'] = { phase: 'closed', link: device?.link };
    world.connect('n1');
    await world.pass(2);
    expect(roles(world)).toBe('n1, n3 missing, n2');
    const next = orderOn(world, 'n3')?.device;
    const keepsImage = next?.id !== device?.id && epoch < (next?.keepsBefore ?? 0);
    expect(keepsImage).toBe(true);
  });

  test.each([
    [{}, false],
    [{ n3: weak }, true],
  ])(
    'a mirror that returns after its owner keeps its image only if its node is weaker: %#',
    async (agents, keeps) => {
      const world = await start({ agents: { n2: unable, ...agents }, volumes: [accepting] });
      const { id, link } = world.row().status.device!;
      for (const node of ['n1', 'n3']) world.kill(node);
      await world.pass(15);
      world.says['n1'] = { phase: 'closed', link };
      world.connect('n1');
      await world.pass(2);
      expect([roles(world), world.row().status.device?.id !== id]).toEqual(['n1, n3 missing, n2', keeps]);
    },
  );

  test('an owner that has gone on after a disk error of its mirror is preferred, too', async () => {
    const world = await start({ says: { n3: { isWriteThrough: true } } });
    const link = world.row().status.device?.link;
    world.says['n1'] = { phase: 'closed', link, aloneIn: link };
    await world.pass(2);
    expect(roles(world)).toBe('n1, n3 missing, n2');
  });

  test.each([
    { isSuspect: true, keeps: true, event: /lacks the last writes if.*n1 keeps its own data/ },
    { isSuspect: false, keeps: false, event: /has every synced write/ },
  ])(
    'the former owner keeps its image if the mirror has crashed: $isSuspect',
    async ({ isSuspect, keeps, event }) => {
      const world = await cutBoth({ isSuspect, isWriteThrough: true });
      const { device, promotes } = orderOn(world, 'n3')!;
      expect([world.where(), device?.id !== promotes]).toEqual([['db@n3'], keeps]);
      expect(world.row().status.origin).toMatchObject({ since: 1 });
      expect(world.events('VolumeFailedOver')).toEqual([expect.stringMatching(event)]);
    },
  );

  test.each([true, false])(
    'the mirror keeps its image if the owner continues after a crash: %s',
    async (isSuspect) => {
      const world = await start({ volumes: [{ ...synchronous, failover: 'manual' }] });
      const { id, link } = world.row().status.device!;
      world.says['n3'] = { isWriteThrough: true };
      world.says['n1'] = { phase: 'closed', link, isSuspect };
      await world.pass(2);
      expect(world.row().status.device?.link).toBeGreaterThan(link);
      expect(world.row().status.device?.former?.id).toBe(isSuspect ? id : undefined);
    },
  );

  test('the status does not promise that a crashed mirror loses nothing', async () => {
    const world = await start({ volumes: [{ ...synchronous, failover: 'manual' }] });
    world.kill('n1');
    world.says['n3'] = { isSuspect: true, isWriteThrough: true };
    await world.pass(20);
    const { losesNothing, warnings } = world.status();
    expect([losesNothing, warnings]).toEqual([undefined, [expect.stringMatching(/n3, which has crashed/)]]);
    expect(world.failOver()).toBeUndefined();
  });

  /** The owner has been preferred to the mirror, which still has its image of the device `id`. The holder gets no copies. */
  async function preferOwner(): Promise<{ world: World; id: string }> {
    const world = await cutBoth({ isSuspect: true });
    const { id, link } = world.row().status.device!;
    world.lagging.add('n2');
    world.says['n1'] = { phase: 'closed', link };
    world.connect('n1');
    await world.pass(2);
    Object.assign(world.says, { n1: {}, n3: { phase: 'idle', whole: id, isSuspect: true } });
    return { world, id };
  }

  test.each([false, true])(
    'if the preferred owner fails, the newest data is used; a copy: %s',
    async (isCopied) => {
      const { world, id } = await preferOwner();
      if (isCopied) world.lagging.clear();
      await world.pass(2);
      world.kill('n1');
      await world.pass(30);
      expect([world.row().status.node, world.failOver({ force: true })]).toEqual(['n1', undefined]);
      expect(world.row().status).toMatchObject(
        isCopied
          ? { node: 'n2', origin: { kind: 'copy' } }
          : { node: 'n3', origin: { device: id, since: 2 } },
      );
      expect(world.events('VolumeFailedOver')).toEqual([expect.stringMatching(/are lost/)]);
    },
  );

  test('the mirror sets its image aside only after a fresh copy', async () => {
    const { world } = await preferOwner();
    const seen = new Set<string>();
    for (let second = 0; second < 5; second++) {
      await world.pass(1);
      const copied = world.row().status.results?.some(({ kind }) => kind === 'copy') === true;
      seen.add(`${copied} ${orderOn(world, 'n3')?.peer !== undefined}`);
    }
    expect([...seen]).toEqual(['false false', 'true true']);
    world.says['n3'] = {};
    await world.pass(3);
    expect([roles(world), world.row().status.device?.former]).toEqual(['n1, n3 current, n2', undefined]);
  });

  test('a user can choose that mirror, and is told of the loss', async () => {
    const world = await cutBoth({ isSuspect: true });
    expect(world.status().warnings).toEqual([expect.stringMatching(/in a power cut.*stale mirror on n3/)]);
    expect(world.failOver({ force: true })).toBeUndefined();
    expect(world.events('VolumeFailedOver')).toEqual([expect.stringMatching(/to n3.*are lost/)]);
    expect(world.row().status.device).toMatchObject({ keepsBefore: 2 });
  });
});

test.each<[Setup, RegExp | undefined]>([
  [{}, undefined],
  [{ says: { n3: { weakness: 'its file system is zfs' } } }, /may lack the last synced writes.*on n3.*zfs/],
  [{ says: { n3: { weakness: 'its file system is zfs' } }, volumes: [accepting] }, undefined],
])('the status names a weaker promise: %j', async (setup, warning) => {
  const { warnings } = (await start(setup)).status();
  expect(warnings).toEqual(warning && [expect.stringMatching(warning)]);
});

describe('a disk with the weaker promise', () => {
  const ofDisk = { facts: { ...machine, sync: { weakDisks: [{ name: 'tank', weakness: 'it has zfs' }] } } };

  test.each<[string, NonNullable<Setup['agents']>, object]>([
    ['the owner', { n1: weak }, {}],
    ['all other nodes', { n2: weak, n3: weak }, {}],
    ['a named disk', { n1: ofDisk }, { disk: 'tank' }],
  ])('of %s refuses `sync`, unless the user accepts it', async (_name, agents, more) => {
    const world = await start({ agents, volumes: [{ name: 'data' }] });
    expect(JSON.stringify(world.applyApp({ volumes: [{ ...synchronous, ...more }] }))).toMatch(
      /refused.*volumes\[0\]\.sync.*zfs.*weakSync: true/,
    );
    expect(world.applyApp({ volumes: [{ ...accepting, ...more }] }).kind).toBe('applied');
  });

  test('gets no mirror, also when the other one is lost', async () => {
    const world = await start({ agents: { n3: weak } });
    expect(roles(world)).toBe('n1, n2 current, n3');
    world.kill('n2');
    await world.pass(150);
    expect(roles(world)).toBe('n1, n2 missing, n3');
    expect(world.status().warnings).toContainEqual(expect.stringMatching(/on n3.*weakSync: true/));
  });

  test('is no target of a move', async () => {
    const world = await start({ agents: { n3: weak } });
    const outcome = world.run({ kind: 'volume.begin', id: 'm', operation: 'move', name: 'data', to: 'n3' });
    expect(JSON.stringify(outcome)).toMatch(/refused.*on n3.*weakSync: true/);
  });

  test('gets no new volume', async () => {
    const world = await start({
      agents: { n2: { ...weak, labels: { nas: 'yes' } } },
      volumes: [{ name: 'data' }],
    });
    const services = {
      db: mounting('data'),
      more: { ...mounting('rows'), placement: { labels: { nas: 'yes' } } },
    };
    const nodeOf = async (volume: object): Promise<string | undefined> => {
      world.applyApp({ services, volumes: [{ ...volume, name: 'rows' }] });
      await world.pass(6);
      return world.row('rows').status.node;
    };
    expect([await nodeOf(synchronous), await nodeOf(accepting)]).toEqual([undefined, 'n2']);
  });

  test('keeps a volume that it has, with its file, its failover and a new mirror', async () => {
    const world = await start({ agents: { n1: weak, n2: weak, n3: weak }, volumes: [accepting] });
    expect(world.applyApp({ volumes: [synchronous] }).kind).toBe('applied');
    world.kill('n1');
    await world.pass(150);
    expect(roles(world)).toMatch(/^n3, n2 current/);
  });
});

test('an owner learns of a write-through mirror', async () => {
  const world = await start({ says: { n3: { isWriteThrough: true } } });
  expect(orderOn(world, 'n1')?.peer?.isWriteThrough).toBe(true);
});

test.each(['crash', 'disk error'])('a move to the mirror fails after its %s', async (fault) => {
  const world = await start();
  world.run({ kind: 'volume.begin', id: 'm', operation: 'move', name: 'data', to: 'n3' });
  const volume = world.row();
  const step = (): unknown =>
    nextOperationStep(
      { ...volume.status.operation!, volumes: [volume] },
      { rows: rowsOf(world.lab.state), stateOf: (node) => world.states.current.get(node) },
      { inStepMs: 0, sinceProgressMs: 0, images: 'fetched' },
    );
  expect(step()).toBeUndefined();
  if (fault === 'crash') world.says['n3'] = { isSuspect: true };
  else world.says['n1'] = { aloneIn: volume.status.device?.link };
  await world.pass(1);
  expect(step()).toMatchObject({ kind: 'volume.abort', error: expect.stringContaining(fault) });
});

test('a mirror that was cut off lets its owner return', async () => {
  const world = await start();
  for (const node of ['n1', 'n3']) world.cut(node);
  await world.pass(60);
  world.says['n3'] = { phase: 'broken', wasCutOff: true };
  world.connect('n3');
  await world.pass(5);
  expect(world.row().status.node).toBe('n1');
  world.says['n3'] = { phase: 'broken' };
  await world.pass(2);
  expect(world.row().status.node).toBe('n3');
});

test('a resync after a crash waits for a fresh copy, and has no limit', async () => {
  const world = await start();
  expect(orderOn(world, 'n3')?.megabytesPerSecond).toBe(50);
  world.kill('n3');
  await world.pass(25);
  Object.assign(world.says, { n1: { phase: 'ready' }, n3: { phase: 'ready', isSuspect: true } });
  world.connect('n3');
  const seen = new Set<string>();
  for (let second = 0; second < 5; second++) {
    const copied = world.row().status.results?.some(({ kind }) => kind === 'copy') === true;
    if (world.states.current.has('n3')) seen.add(`${copied} ${orderOn(world, 'n1')?.peer !== undefined}`);
    await world.pass(1);
  }
  expect([...seen]).toEqual(['false false', 'true true']);
  expect(['n1', 'n3'].map((node) => orderOn(world, node)?.megabytesPerSecond)).toEqual([4_000, 4_000]);
});

test('a stale mirror begins no resync with an owner that has fallen silent', async () => {
  const world = await start();
  const peerOfMirror = (): unknown => ordersByNode(world.facts).get('n3')?.devices?.[0]?.peer;
  world.kill('n3');
  await world.pass(25);
  expect(peerOfMirror()).toBeDefined();
  world.control.sessionClosed('n1'); // Its last report stays, as after a pulled plug.
  await world.pass(6);
  expect(world.facts.states.current.has('n1')).toBe(true);
  expect(peerOfMirror()).toBeUndefined();
  for (const node of ['n1', 'n3']) world.connect(node);
  await world.pass(6);
  expect(roles(world)).toBe('n1, n3 current, n2');
});

test('an owner whose disk has failed is not released after a reboot, which has made it forget that', async () => {
  const world = await start({ volumes: [{ ...synchronous, failover: 'manual' }] });
  world.says['n1'] = { phase: 'failed', spoiledIn: world.row().status.device?.link };
  await world.pass(2);
  world.says['n1'] = { phase: 'closed' };
  await world.pass(5);
  expect(roles(world)).toBe('n1, n3 current, n2');
  const { device } = ordersByNode(world.facts).get('n1')!.devices![0]!;
  const record = { ...device!, isComplete: true, isWhole: true };
  expect(ownerStep({ device: device!, peer: undefined, record, kernel: undefined })).toEqual({
    action: 'spoil',
  });
  world.kill('n1');
  await world.pass(15);
  expect([world.failOver(), roles(world)]).toEqual([undefined, 'n3, n1 missing, n2']);
  expect(Object.keys(world.row().status.device!)).toEqual(expect.not.arrayContaining(['isSpoiled']));
});

test.each([false, true])(
  'the services follow a lossless failover before the owner is down; together: %s',
  async (together) => {
    const world = await start();
    world.applyApp({
      services: { db: mounting('data'), ...(together && { web: {} }) },
      volumes: [synchronous],
      together,
    });
    await world.pass(20);
    world.says['n3'] = { phase: 'complete' };
    world.kill('n1');
    await world.pass(5);
    world.says['n3'] = {};
    await world.pass(3);
    expect([world.lab.node('n1').status.state, world.where()]).toEqual([
      'unknown',
      together ? ['db@n3', 'web@n3'] : ['db@n3'],
    ]);
  },
);

describe('while owner and mirror are cut off together', () => {
  async function startCutOff(): Promise<World> {
    const world = await start();
    world.cut('n1');
    world.cut('n3');
    await world.pass(60);
    return world;
  }
  const restore = (world: World): unknown =>
    obstacleToOperation({ kind: 'restore', to: 'n2', volumes: [world.row()] }, rowsOf(world.lab.state));

  test('a failover to a copy needs force, and the warning names its command', async () => {
    const world = await startCutOff();
    const hint = /n1 may only be cut off.*`orion volume failover data --force`.* old/;
    expect([world.failOver(), ...(world.status().warnings ?? [])]).toEqual([
      expect.stringMatching(hint),
      expect.stringMatching(hint),
    ]);
    expect([world.row().status.node, world.failOver({ force: true })]).toEqual(['n1', undefined]);
    await world.pass(3);
    expect(world.where()).toEqual(['db@n2']);
  });

  test('a restore waits until the owner is removed', async () => {
    const world = await startCutOff();
    expect(restore(world)).toMatch(/`orion node remove n1 --force`/);
    world.run({ kind: 'node.delete', name: 'n1', force: true });
    expect([restore(world), world.failOver()]).toEqual([undefined, undefined]);
  });
});

describe('after a restore of the cluster', () => {
  test.each([
    { hasFailedOver: false, after: 'n1, n3 current, n2' },
    { hasFailedOver: true, after: 'n3, n1 current, n2' },
  ])('the latest owner gets a new device: $after', async ({ hasFailedOver, after }) => {
    const world = await start();
    const [restore, { device }] = [world.backUp(), world.row().status];
    if (hasFailedOver) world.kill('n1');
    await world.pass(8);
    restore();
    expect([...ordersByNode(world.facts).values()].flatMap(({ devices = [] }) => devices)).toEqual([]);
    await world.pass(8);
    expect(roles(world)).toBe(after);
    expect(world.row().status.device?.id).not.toBe(device?.id);
  });

  test('only a user promotes the mirror that the backup calls current', async () => {
    const world = await start();
    world.backUp()(['n3']);
    await world.pass(120);
    expect([world.where(), world.failOver({ force: true })]).toEqual([[], undefined]);
    expect(world.events('VolumeFailedOver')).toEqual([expect.stringMatching(/the mirror is 2 min/)]);
  });

  test('a later directory that turns up does not inherit the current mirror', async () => {
    const world = await start();
    const restore = world.backUp();
    world.lagging.add('n2');
    world.kill('n1');
    await world.pass(8);
    restore(['n1', 'n2']);
    await world.pass(30);
    expect(roles(world)).toBe('n1, n2 current, n2');
    world.connect('n3');
    await world.pass(1);
    expect(roles(world)).toBe('n3, none missing, n2');
  });

  test('a conversion that was pending restarts the service', async () => {
    const world = await start({ says: { n1: { drafted: undefined } } });
    const id = replicas(world)[0]?.id;
    world.backUp()();
    world.says['n1'] = {};
    await world.pass(8);
    expect(replicas(world)).toMatchObject([{ isSync: true }]);
    expect(replicas(world)[0]?.id).not.toBe(id);
  });
});

test('an app without a current mirror has a long lease', async () => {
  const leaseOf = async (says: World['says']): Promise<unknown[]> => {
    const { onIsolation, leaseSeconds } = (await start({ says })).rows('db')[0]?.spec ?? {};
    return [onIsolation, leaseSeconds];
  };
  expect(await leaseOf({ n2: { phase: 'ready' }, n3: { phase: 'ready' } })).toEqual(['stop', 60]);
  expect(await leaseOf({})).toEqual([undefined, undefined]);
});

test('the attempt of a job loses its long lease once the mirror is current', async () => {
  const world = await start({ says: { n2: { phase: 'ready' }, n3: { phase: 'ready' } } });
  const services = { db: mounting('data') };
  world.applyApp({ services, volumes: [synchronous], jobs: { dump: mounting('data') } });
  world.run({ kind: 'job.run', name: 'dump' });
  await world.pass(3);
  const leases = (): unknown[] =>
    [...world.lab.state.assignments.values()].map(({ spec }) => spec.leaseSeconds);
  expect(leases()).toEqual([60, 60]);
  Object.assign(world.says, { n2: {}, n3: {} });
  await world.pass(3);
  expect(leases()).toEqual([undefined, undefined]);
});
