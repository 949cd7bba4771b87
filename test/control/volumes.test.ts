// Everything that mounts a volume runs on its node, and nowhere else.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { isReserving } from '../../src/model/services/replica.ts';
import { planDryRun } from '../../src/server/control/scheduler/dry-run.ts';
import { planLoss } from '../../src/server/control/scheduler/loss.ts';
import { planRebalance } from '../../src/server/control/scheduler/rebalance.ts';
import { applying } from '../state/lab.ts';
import { DataWorld, mount, nodes } from './data-world.ts';
import { finish } from './finish.ts';
import { JobWorld } from './job-world.ts';

const mounting = (...names: readonly string[]): Partial<ServiceSpec> => ({
  volumes: names.map((volume) => ({ volume, target: `/${volume}` })),
});

const planning = { liveNodes: undefined, wallMs: 0 };

class VolumeWorld extends DataWorld {
  /** Services of one manifest. */
  async deployAll(services: Record<string, Partial<ServiceSpec>>): Promise<void> {
    const containers = Object.entries(services).map(([name, spec]) => [
      name,
      { runtime: 'container', image: 'db:1', ...spec },
    ]);
    expect(this.run(applying('shop', Object.fromEntries(containers))).kind).toBe('applied');
    await this.settle();
  }

  nodeOf(volume: string): string | undefined {
    return this.lab.state.table('volume').get(volume)?.status.node;
  }
}

/** Several replicas may share a volume that they only read. */
const reading: Partial<ServiceSpec> = { volumes: [{ volume: 'data', target: '/data', readOnly: true }] };

test('a service stays with its volume through a rollout, a drain and an outage', async () => {
  const world = new VolumeWorld();
  await world.deploy(mounting('data'));
  await world.deploy({ ...mounting('data'), args: ['2'] });
  expect(world.processList()).toEqual(['0@n1:2']);
  expect(finish(planLoss(world.lab.state, 'n1', planning))).toMatchObject([
    { service: 'db', node: null, reason: expect.stringMatching(/data is on n1.*volume data/) },
  ]);

  world.run({ kind: 'node.drain', name: 'n1' });
  await world.settle();
  expect(world.processList()).toEqual(['0@n1:2']);
  const drain = world.lab.node('n1').status.conditions.find(({ type }) => type === 'Drained');
  expect(drain).toMatchObject({ status: 'False', message: '1 replica and 1 volume are left' });
  world.run({ kind: 'node.schedule', name: 'n1', schedulable: true });

  await world.pullPlug('n1');
  expect(world.processList()).toEqual([]);
  expect(world.condition('db', 'Placed')).toMatch(/^False .*data is on n1, which is down.*volume data/);
  expect(world.condition('db', 'Placed')).not.toContain('unbind');
  world.connect('n1');
  await world.settle();
  expect([world.processList(), world.errors]).toEqual([['0@n1:2'], []]);
});

test('replicas share the volume on one node, as the dry run says, and rebalance leaves them there', async () => {
  const world = new VolumeWorld();
  const spec = { ...reading, replicas: 3 };
  const { changes } = world.lab.state.dryRun(applying('db', { db: spec }), { term: 1, time: world.lab.time });
  expect(finish(planDryRun(world.lab.state, changes, planning)).placement.map(({ node }) => node)).toEqual([
    'n1',
    'n1',
    'n1',
  ]);
  await world.deploy(spec);
  expect(world.processList()).toEqual(['0@n1:1', '1@n1:1', '2@n1:1']);
  expect(finish(planRebalance(world.lab.state, planning))).toEqual([]);
});

test('volumes that are linked through their services get one node', async () => {
  const world = new VolumeWorld();
  await world.deployAll({
    a: mounting('x'),
    b: mounting('y'),
    c: mounting('z'),
    xy: mounting('x', 'y'),
    yz: mounting('y', 'z'),
  });
  expect(new Set(['x', 'y', 'z'].map((name) => world.nodeOf(name))).size).toBe(1);
  for (const name of ['a', 'b', 'c', 'xy', 'yz'])
    expect(world.processList(name)).toEqual([`0@${world.nodeOf('x')}:1`]);
});

test('a new volume goes to the data that its service already has', async () => {
  const world = new VolumeWorld();
  await world.deployAll({ other: {}, web: { mounts: [mount] } });
  const node = world.lab.service('web').status.bindings?.[0]?.node;
  await world.deployAll({ first: mounting('x'), other: {}, web: { mounts: [mount], ...mounting('x') } });
  expect([world.processList('first'), world.processList('web')]).toEqual([[`0@${node}:1`], [`0@${node}:2`]]);
});

test('a revision whose volumes are on different nodes says so, and the old one keeps running', async () => {
  const world = new VolumeWorld();
  await world.deployAll({ a: mounting('x'), b: mounting('y') });
  expect([world.nodeOf('x'), world.nodeOf('y')]).toEqual(['n1', 'n2']);
  await world.deployAll({ a: mounting('x', 'y'), b: mounting('y') });
  expect(world.processList('a')).toEqual(['0@n1:1']);
  expect(world.condition('a', 'Placed')).toMatch(/^False .*x is on n1.*y is on n2/);
});

test("a volume at an image's VOLUME replaces the binding of that", async () => {
  const world = new VolumeWorld();
  await world.deployAll({ a: mounting('x'), db: { image: 'volume:1' } });
  expect(world.processList()).toEqual(['0@n2:1']);
  await world.deployAll({
    a: mounting('x'),
    db: { image: 'volume:1', volumes: [{ volume: 'x', target: '/var/db' }] },
  });
  expect(world.processList()).toEqual(['0@n1:2']);
});

test('an app stays on the node of a volume, with the members that mount none', async () => {
  const world = new VolumeWorld();
  await world.deployAll({ db: { app: 'shop', ...mounting('data') }, web: { app: 'shop' } });
  const node = world.nodeOf('data') ?? '';
  await world.pullPlug(node);
  expect([world.processList('db'), world.processList('web')]).toEqual([[], []]);
  expect(world.condition('web', 'Placed')).toMatch(new RegExp(`^False .*${node}`));
  expect(world.condition('web', 'Placed')).not.toContain('unbind');
  world.connect(node);
  await world.settle();
  expect([world.processList('db'), world.processList('web')]).toEqual([[`0@${node}:1`], [`0@${node}:1`]]);
});

test('a new volume does not keep its service on a node that cannot run the image', async () => {
  const world = new VolumeWorld();
  world.nodeFault = ({ spec }) =>
    spec.node === 'n1' ? { reason: 'IMAGE_FAILED', message: 'wrong architecture' } : undefined;
  await world.deploy({ ...reading, replicas: 2 });
  expect([world.processList(), world.nodeOf('data')]).toEqual([['0@n2:1', '1@n2:1'], 'n2']);
});

test('the runs of a job go to its volume, and wait for that node', async () => {
  const world = await JobWorld.with({
    sync: { image: 'tool', mounts: [{ volume: 'x', target: '/x' }], placement: { strategy: 'roundRobin' } },
  });
  await world.start('sync');
  const { node = '', volumes = [] } = world.attempts('sync-1')[0]?.spec ?? {};
  await world.submit({ kind: 'volume.report', fence: world.lab.fence, node, created: volumes, removed: [] });
  await world.exit('sync-1', 0);
  await world.start('sync');
  expect(world.attempts('sync-2')).toMatchObject([{ spec: { node } }]);
  await world.exit('sync-2', 0);
  await world.lose(node);
  await world.start('sync');
  expect(world.attempts('sync-3')).toEqual([]);
  expect(world.state.table('run').get('sync-3')?.status.message).toContain('volume x');
});

test('whatever happens, no replica leaves its volume, and none runs beside its predecessor', async () => {
  const node = fc.constantFrom(...nodes);
  const action = fc.oneof(
    fc.record({
      kind: fc.constant('deploy' as const),
      replicas: fc.integer({ min: 1, max: 3 }),
      args: fc.array(fc.constant('x'), { maxLength: 2 }),
    }),
    fc.record({
      kind: fc.constantFrom(
        'drain' as const,
        'uncordon' as const,
        'lose' as const,
        'return' as const,
        'preempt' as const,
      ),
      node,
    }),
  );
  const property = fc.asyncProperty(fc.array(action, { maxLength: 8 }), async (actions) => {
    const world = new VolumeWorld();
    const spec = { ...mounting('data'), resources: { cpu: 1, memory: 0 } };
    await world.deploy(spec);
    const faults: string[] = [];
    world.onChanges = () => {
      const rows = world.rows().filter((row) => isReserving(row) && row.spec.held !== true);
      if (rows.some((row) => row.spec.node !== 'n1')) faults.push('a replica is on another node');
      if (new Set(rows.map((row) => row.spec.index)).size < rows.length) faults.push('an index runs twice');
    };
    for (const one of actions) {
      if (one.kind === 'deploy') world.apply({ ...spec, replicas: one.replicas, args: one.args });
      else if (one.kind === 'drain') world.run({ kind: 'node.drain', name: one.node });
      else if (one.kind === 'uncordon')
        world.run({ kind: 'node.schedule', name: one.node, schedulable: true });
      else if (one.kind === 'lose') await world.pullPlug(one.node);
      else if (one.kind === 'return') world.connect(one.node);
      else world.apply({ replicas: 3, priority: 10, resources: { cpu: 4, memory: 0 } }, 'urgent');
      await world.settle();
    }
    expect([faults, world.errors, world.nodeOf('data')]).toEqual([[], [], 'n1']);
  });
  await fc.assert(property, { numRuns: 25 });
});
