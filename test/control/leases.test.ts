// Long leases, and the bound on lost writes, on the leader. test/sim/whole/volumes/leases.ts adds the nodes.

import { describe, expect, test } from 'vitest';
import { givingUp } from '../../src/server/offline/takeover-record.ts';
import { CopyWorld, mounting } from './copy-world.ts';

const appWith = (failover: unknown = 'auto', web: object = {}) => ({
  services: { db: mounting('data'), web },
  volumes: [{ name: 'data', failover }],
  together: true,
});

/** It runs on n1, with its copy on n2. */
async function start(app = appWith()): Promise<CopyWorld> {
  const world = await CopyWorld.with(app);
  await world.pass(3);
  return world;
}

const leasesOf = (world: CopyWorld): unknown[] =>
  ['db', 'web'].map((name) => world.rows(name)[0]?.spec.leaseSeconds);
const moved = ['db@n2', 'web@n2'];

test.each([
  ['auto', {}, [60, 60]],
  ['auto', { onIsolation: 'stop' }, [60, undefined]],
  ['manual', {}, [undefined, undefined]],
  [{ afterSeconds: 10 }, {}, [undefined, undefined]],
  [{ afterSeconds: 3_600 }, {}, [300, 300]],
  [{ maxAgeSeconds: 120 }, {}, [30, 30]],
])('the leases with failover %j and %j are %j', async (failover, web, leases) => {
  expect(leasesOf(await start(appWith(failover, web)))).toEqual(leases);
});

test('a node that returns within its lease keeps its replicas', async () => {
  const world = await start();
  const names = [...world.lab.state.assignments.values()].map(({ metadata }) => metadata.name);
  world.cut('n1');
  await world.pass(30);
  world.connect('n1');
  await world.pass(3);
  expect(names.map((name) => world.lab.state.assignments.get(name)?.status.state)).toEqual([
    'running',
    'running',
  ]);
  expect(world.lab.node('n1').status.leases).toBeUndefined();
});

test.each([false, true])(
  'after a failover by hand, all members wait for the lease, and say so; node removed: %s',
  async (isRemoved) => {
    const world = await start();
    world.cut('n1');
    await world.pass(13);
    if (isRemoved) world.run({ kind: 'node.delete', name: 'n1', force: true });
    expect(world.failOver()).toBeUndefined();
    await world.pass(44);
    expect(world.where()).toEqual([]);
    for (const name of ['db', 'web'])
      expect(JSON.stringify(world.lab.state.services.get(name)?.status.conditions)).toContain('lease of n1');
    await world.pass(7);
    expect([world.where(), world.lab.state.nodes.get('n1') === undefined]).toEqual([moved, isRemoved]);
  },
);

test.each([1, 13])(
  'after a takeover, no member waits for the lease of a node that was lost %s s before',
  async (seconds) => {
    const world = await start();
    world.cut('n1');
    await world.pass(seconds);
    const { state, term } = world.lab;
    for (const command of givingUp(state, ['n1'], { index: state.appliedIndex, term })) world.run(command);
    expect(world.failOver()).toBeUndefined();
    await world.pass(3);
    expect(world.where()).toEqual(moved);
  },
);

test.each([false, true])('a shorter lease counts only once its node has heard of it: %s', async (isHeard) => {
  const world = await start();
  if (!isHeard) world.cut('n1');
  world.applyApp(appWith({ afterSeconds: 15 }));
  await world.pass(3);
  world.cut('n1');
  await world.pass(25);
  expect(world.where()).toEqual(isHeard ? moved : []);
  await world.pass(40);
  expect(world.where()).toEqual(moved);
  expect(world.events('VolumeFailedOver')).toEqual([
    expect.stringMatching(isHeard ? /about [12]\d s/ : /about (6\d s|1 min)/),
  ]);
});

describe('after a long power cut, from which the owner does not return', () => {
  async function cutPower(world: CopyWorld, returning: readonly string[]): Promise<void> {
    world.now += 7_200_000;
    world.lab.time += 7_200_000;
    world.newTerm(returning);
    await world.pass(70);
  }

  test('the app fails over, although nothing was written to the log at rest', async () => {
    const world = await start();
    const { length } = world.lab.log;
    await world.pass(300);
    expect(world.lab.log.length).toBe(length);
    await cutPower(world, ['n2', 'n3']);
    expect(world.where()).toEqual(moved);
  });

  test('it does so, too, if the owner has run briefly without a copy', async () => {
    const world = await start();
    world.lagging.add('n2');
    await cutPower(world, ['n1', 'n2', 'n3']);
    await cutPower(world, ['n2', 'n3']);
    expect(world.where()).toEqual(moved);
  });

  test('it waits for the user if the copy was too old before', async () => {
    const world = await start();
    world.lagging.add('n2');
    await world.pass(860);
    await cutPower(world, ['n2', 'n3']);
    expect([world.where(), world.status().warnings]).toEqual([
      [],
      [expect.stringContaining('maxAgeSeconds')],
    ]);
  });
});
