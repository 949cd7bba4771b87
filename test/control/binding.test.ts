// Replicas with data stay on their nodes, and never run beside their successors.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { planLoss } from '../../src/server/control/scheduler/loss.ts';
import { planRebalance } from '../../src/server/control/scheduler/rebalance.ts';
import { whyOf } from '../../src/views/explain/why.ts';
import { applying } from '../state/lab.ts';
import { like } from '../wording.ts';
import { DataWorld, mount, nodes } from './data-world.ts';
import { finish } from './finish.ts';
import { drained } from './world.ts';

const withMount = { mounts: [mount] };

async function running(spec: Partial<ServiceSpec> = withMount): Promise<DataWorld> {
  const world = new DataWorld();
  world.providePaths(spec);
  await world.deploy(spec);
  expect(world.processList()).toContain('0@n1:1');
  return world;
}

const planning = { liveNodes: undefined, wallMs: 0 };

test.each([
  ['a writable mount', withMount],
  ['a VOLUME of the image', { image: 'volume:1' }],
])('%s keeps a replica on its node through rollouts, a drain and an outage', async (_, spec) => {
  const world = await running(spec);
  await world.deploy({ replicas: 3 }, 'neighbour');
  await world.deploy({ ...spec, args: ['2'] });
  expect(world.processList()).toEqual(['0@n1:2']);

  world.run({ kind: 'node.drain', name: 'n1' });
  await world.settle();
  expect(world.processList()).toEqual(['0@n1:2']);
  const drain = world.lab.node('n1').status.conditions.find(({ type }) => type === 'Drained');
  expect(drain).toMatchObject({ reason: 'Blocked', message: expect.stringContaining('orion unbind db') });
  world.run({ kind: 'node.schedule', name: 'n1', schedulable: true });

  await world.pullPlug('n1');
  expect(world.processList()).toEqual([]);
  expect(world.condition('db', 'Placed')).toMatch(
    /^False .*data is on n1, which is down.*when n1 is back.*orion unbind db/,
  );
  world.connect('n1');
  await world.settle();
  expect(world.processList()).toEqual(['0@n1:2']);
  expect(world.errors).toEqual([]);
});

test.each([
  ['read-only', { ...mount, readOnly: true as const }],
  ['a device', { source: '/dev/ttyUSB0', target: '/dev/modem' }],
  ['a socket by its name', { source: '/var/run/docker.sock', target: '/engine' }],
  ['a socket as the agent sees it', { source: '/srv/app/socket', target: '/engine' }],
])('a mount that is %s binds nothing', async (_, one) => {
  const world = await running({ mounts: [one] });
  expect(world.lab.service('db').status.bindings).toBeUndefined();
  await world.pullPlug('n1');
  expect(world.processList()).toEqual(['0@n2:1']);
});

const processOf = (version: number, fields: Partial<ServiceSpec> = {}): Partial<ServiceSpec> => ({
  source: { digest: `sha256:${String(version).repeat(64)}`, bytes: 1 },
  path: '/',
  ...fields,
});
const placement = { strategy: 'binpack' as const, labels: {} };
const written = { mounts: [], imageVolumes: [], written: true as const };

test('the next revision of a process stays on its node, and data next to its source binds it there', async () => {
  const world = new DataWorld();
  const deploy = async (version: number): Promise<void> => {
    world.run(applying('db', { db: processOf(version) }));
    await world.settle();
  };
  await deploy(1);
  await world.deploy({ placement, replicas: 3 }, 'neighbour');
  expect(world.processList('neighbour')).toContain('0@n1:1');
  world.data = () => written;
  await deploy(2);
  expect(world.processList()).toEqual(['0@n1:2']);
  await world.pullPlug('n1');
  expect(world.processList()).toEqual([]);
  expect(world.condition('db', 'Placed')).toMatch(/^False .*data is on n1/);
  expect(world.errors).toEqual([]);
});

test('a replica that waits for the files next to its source gets all old ones on its node stopped', async () => {
  const world = new DataWorld();
  world.run(applying('db', { db: processOf(1, { replicas: 2, placement }) }));
  await world.settle();
  world.run(applying('db', { db: processOf(2, { replicas: 2, placement }) }));
  await drained();
  while (await world.commit());
  const successor = world.rows().find(({ spec }) => spec.revision === 2);
  const oldOnes = (): readonly string[] =>
    world.rows().flatMap(({ spec }) => (spec.revision === 1 ? `${spec.node} ${spec.desired}` : []));
  expect(oldOnes()).toEqual(['n1 running', 'n1 running']);
  world.run(world.lab.reporting(successor?.metadata.name ?? '', 'starting', { data: written }));
  await drained();
  while (await world.commit());
  expect(oldOnes()).toEqual(['n1 stopped', 'n1 stopped']);
  await world.settle();
  expect(world.processList()).toEqual(['0@n1:2', '1@n1:2']);
});

test('a shared mount at the path of an image volume releases the replica', async () => {
  const world = await running({ image: 'volume:1' });
  world.data = () => ({ mounts: [], imageVolumes: [] });
  const mounts = [{ source: '/mnt/nfs', target: '/var/db/', shared: true as const }];
  world.providePaths({ mounts });
  await world.deploy({ image: 'volume:1', mounts });
  await world.pullPlug('n1');
  expect(world.processList()).toEqual(['0@n2:2']);
});

test('a mount that stops being shared binds the replica where it runs', async () => {
  const world = await running({ mounts: [{ ...mount, shared: true }] });
  world.run(
    world.lab.reporting(world.rows()[0]!.metadata.name, 'running', { startedAt: '2030-01-01T00:00:00.000Z' }),
  );
  await world.deploy({ replicas: 1, placement: { labels: {}, strategy: 'binpack' } }, 'neighbour');
  world.apply(withMount);
  expect(world.lab.service('db').status.bindings).toMatchObject([{ node: 'n1', mounts: ['/srv/db'] }]);
});

test('a replica whose node fails before its first report is bound, but its directory may be created', async () => {
  const world = new DataWorld();
  world.apply(withMount);
  await drained();
  while (await world.commit());
  await world.pullPlug('n1');
  expect(world.processList()).toEqual([]);
  world.connect('n1');
  await world.settle();
  expect(world.rows()).toMatchObject([{ spec: { node: 'n1' } }]);
  expect(world.rows()[0]?.spec.knownData).toBeUndefined();
});

test('a replica that never started is tried on another node', async () => {
  const world = new DataWorld();
  world.nodeFault = ({ spec }) =>
    spec.node === 'n1' ? { reason: 'IMAGE_FAILED', message: 'no' } : undefined;
  await world.deploy(withMount);
  expect(world.processList()).toEqual(['0@n2:1']);
});

test('a bound replica that cannot start on its node is not tried elsewhere, and its agent knows what must exist', async () => {
  const world = await running();
  world.nodeFault = ({ spec }) =>
    spec.held === true ? undefined : { reason: 'SPAWN_FAILED', message: 'the directory is missing' };
  await world.deploy({ ...withMount, args: ['2'] });
  expect(world.rows()).toMatchObject([
    { spec: { node: 'n1', knownData: { mounts: ['/srv/db'] } }, status: { reason: 'SPAWN_FAILED' } },
  ]);
});

test('a binding outlasts a stop, a scale-down, a revision without the mount, and the deletion of the service', async () => {
  const world = await running({ ...withMount, replicas: 2 });
  const before = world.replicas('db');
  world.run({ kind: 'service.stop', name: 'db' });
  await world.settle();
  await world.deploy({ replicas: 2 }, 'neighbour'); // The scheduler would now prefer n3.
  world.run({ kind: 'service.start', name: 'db' });
  await world.deploy({ ...withMount, replicas: 0 });
  await world.deploy({ replicas: 2 });
  await world.deploy({ ...withMount, replicas: 2 });
  expect(world.replicas('db')).toEqual(before);

  world.run({ kind: 'service.delete', name: 'db' });
  await world.settle();
  world.connect('n1');
  await world.deploy({ ...withMount, replicas: 2 });
  expect(world.replicas('db')).toEqual(before);
  expect(world.lab.node('n1').status.leftData).toBeUndefined();
});

test('a new service with the name of a deleted one and other data is free', async () => {
  const world = await running();
  world.run({ kind: 'service.delete', name: 'db' });
  await world.pullPlug('n1');
  await world.deploy({ mounts: [{ source: '/srv/other', target: '/data' }] });
  expect(world.processList()).toEqual(['0@n2:1']);
});

test('`unbind` lets a replica start elsewhere, where it is bound again; the returning node stops its own', async () => {
  const world = await running();
  await world.pullPlug('n1');
  world.run({ kind: 'service.unbind', name: 'db' });
  await world.settle();
  world.connect('n1');
  await world.settle();
  expect(world.processList()).toEqual(['0@n2:1']);
  expect(world.rows()[0]?.spec.knownData).toBeUndefined();
  expect(world.lab.service('db').status.bindings).toEqual([
    { index: 0, node: 'n2', mounts: ['/srv/db'], imageVolumes: [] },
  ]);
});

test('a released replica stays while its node can take it', async () => {
  const world = await running();
  world.run({ kind: 'service.unbind', name: 'db' });
  world.connect('n1'); // Its report does not bind it again.
  expect(world.lab.service('db').status.bindings).toMatchObject([{ released: true }]);
  await world.deploy({ replicas: 1, placement: { labels: {}, strategy: 'binpack' } }, 'neighbour');
  await world.deploy({ ...withMount, args: ['2'] });
  expect(world.processList()).toEqual(['0@n1:2']);
  expect(world.lab.service('db').status.bindings?.[0]?.released).toBeUndefined();
});

test('`unbind` completes a drain that the replica has blocked', async () => {
  const world = await running();
  world.run({ kind: 'node.drain', name: 'n1' });
  await world.settle();
  world.run({ kind: 'service.unbind', name: 'db' });
  await world.settle();
  expect(world.processList()).toEqual(['0@n2:1']);
});

test('`unbind` with a node moves one replica there', async () => {
  const world = await running({ ...withMount, replicas: 2 });
  world.run({ kind: 'service.unbind', name: 'db', index: 0, node: 'n3' });
  await world.settle();
  expect(world.processList()).toEqual(['0@n3:1', '1@n2:1']);
});

test.each([undefined, 'n3'])('`unbind` to %s leaves the replicas on working nodes bound', async (to) => {
  const world = await running({ ...withMount, replicas: 2 });
  await world.pullPlug('n1');
  world.run({ kind: 'service.unbind', name: 'db', node: to });
  await world.settle();
  expect(world.processList()).toEqual(['0@n3:1', '1@n2:1']);
  await world.pullPlug('n2');
  expect(world.processList()).toEqual(['0@n3:1']);
});

test('`unbind` refuses unknown names, and a service without data', async () => {
  const { lab } = await running({});
  expect(lab.refusal({ kind: 'service.unbind', name: 'db' })).toBe('CONFLICT');
  expect(lab.refusal({ kind: 'service.unbind', name: 'db', node: 'n2' })).toBe('CONFLICT');
  expect(lab.refusal({ kind: 'service.unbind', name: 'db', node: 'n9' })).toBe('NOT_FOUND');
  expect(lab.refusal({ kind: 'service.unbind', name: 'absent' })).toBe('NOT_FOUND');
  expect(lab.refusal({ kind: 'service.unbind', name: 'job/absent' })).toBe('NOT_FOUND');
});

test('a bound replica is not rebalanced or moved, and `plan --lose` and `why` name the way out', async () => {
  const world = await running({ ...withMount, replicas: 2, placement: { labels: {}, strategy: 'binpack' } });
  await world.deploy({ ...withMount, replicas: 2 });
  const { state } = world.lab;
  expect(finish(planRebalance(state, planning))).toEqual([]);
  expect(world.lab.refusal({ kind: 'service.move', name: 'db', index: 0, node: 'n2' })).toBe('CONFLICT');
  expect(finish(planLoss(state, 'n1', planning))[0]).toMatchObject({
    node: null,
    reason: expect.stringContaining('orion unbind db'),
  });
  const objects = { services: [...state.services.values()], jobs: [], nodes: [...state.nodes.values()] };
  const why = whyOf('db', { ...objects, assignments: world.rows(), events: [], wallMs: 0 });
  expect(why?.bindings[0]).toEqual(like('replica 0 … bound to n1 … mount /srv/db'));
  expect(why?.nodes.map(({ fits }) => fits)).toEqual([true, false, false]);
  expect(why?.nodes[1]?.filters.at(-1)?.remedy).toContain('orion unbind db');
});

test('a preempted replica waits for its own node', async () => {
  const big = { resources: { cpu: 3, memory: 0 } };
  const world = await running({ ...withMount, ...big });
  world.run({ kind: 'node.label', name: 'n1', labels: { fast: 'yes' } });
  await world.deploy(
    { ...big, priority: 1, placement: { labels: { fast: 'yes' }, strategy: 'spread' } },
    'urgent',
  );
  expect([world.processList('urgent'), world.processList()]).toEqual([['0@n1:1'], []]);
});

test('a replica that waits for its node keeps no other from starting, and holds back a rollout', async () => {
  const spec = { ...withMount, replicas: 3 };
  const world = await running(spec);
  for (const name of ['n1', 'n2']) await world.pullPlug(name);
  world.connect('n2');
  await world.settle();
  expect(world.processList()).toEqual(['1@n2:1', '2@n3:1']);
  await world.deploy({ ...spec, image: 'db:2' });
  expect(world.processList()).toEqual(['1@n2:1', '2@n3:1']);
  world.connect('n1');
  await world.settle();
  expect(world.processList()).toEqual(['0@n1:2', '1@n2:2', '2@n3:2']);
});

test('with recreate, no replica stops while the node of one cannot take its successor', async () => {
  const spec = { ...withMount, replicas: 2, rollout: { strategy: 'recreate' as const } };
  const world = await running(spec);
  world.run({ kind: 'node.schedule', name: 'n2', schedulable: false });
  await world.deploy({ ...spec, image: 'db:2' });
  expect(world.processList()).toEqual(['0@n1:1', '1@n2:1']);
  world.run({ kind: 'node.schedule', name: 'n2', schedulable: true });
  await world.settle();
  expect(world.processList()).toEqual(['0@n1:2', '1@n2:2']);
});

test('an undo finds the mount again after a revision that kept an image volume on another node', async () => {
  const world = await running();
  await world.deploy({ image: 'volume:1' });
  expect(world.processList()).toEqual(['0@n2:2']);
  world.run({ kind: 'service.undo', name: 'db' });
  await world.settle();
  expect(world.rows()).toMatchObject([{ spec: { node: 'n1', knownData: { mounts: ['/srv/db'] } } }]);
  await world.deploy({ image: 'volume:1' });
  expect(world.processList()).toEqual(['0@n2:4']);
});

test('a service on every node that is created again has its old index on each', async () => {
  const spec = { image: 'volume:1', everyNode: true, replicas: 0 };
  const world = await running(spec);
  world.run({ kind: 'service.delete', name: 'db' });
  world.connect('a0');
  await world.deploy(spec);
  expect(world.replicas('db')).toEqual(['0@n1', '1@n2', '2@n3', '3@a0']);
});

test('a renamed service stays with its directory, however the path is spelled', async () => {
  const world = await running();
  const renamed = {
    runtime: 'container' as const,
    image: 'db:1',
    mounts: [{ ...mount, source: '/srv//db/' }],
  };
  world.run(applying('db', { postgres: renamed }, { prune: true }));
  expect(world.lab.service('postgres').status.bindings).toMatchObject([{ node: 'n1' }]);
});

const node = fc.constantFrom(...nodes);
const event = fc.oneof(
  { weight: 4, arbitrary: fc.record({ apply: fc.constantFrom('a', 'b', 'missing'), replicas: fc.nat(3) }) },
  { weight: 14, arbitrary: fc.record({ step: fc.constantFrom('commit', 'commit', 'tick') }) },
  { weight: 2, arbitrary: fc.record({ step: fc.constantFrom('newTerm', 'restart', 'undo', 'delete') }) },
  { weight: 12, arbitrary: fc.record({ agent: node }) },
  { weight: 3, arbitrary: fc.record({ act: fc.constantFrom('lose', 'drain', 'uncordon'), node }) },
);
const rollout = fc.constantFrom<ServiceSpec['rollout']>(
  { healthySeconds: 0 },
  { surge: 2, unavailable: 1, onFailure: 'revert' },
  { surge: 0, unavailable: 2 },
  { strategy: 'recreate', onFailure: 'revert' },
);

test('in any story, each replica runs on one node only and never twice, and the last revision runs in the end', async () => {
  await fc.assert(
    fc.asyncProperty(rollout, fc.array(event, { minLength: 20, maxLength: 80 }), async (policy, events) => {
      const world = new DataWorld();
      const homes = new Map<number, string>();
      const check = (): void => {
        const replicas = world.running('db').map(({ spec }) => spec);
        expect(new Set(replicas.map(({ index }) => index)).size).toBe(replicas.length);
        for (const { index, node: name } of replicas) {
          expect(homes.get(index) ?? name).toBe(name);
          homes.set(index, name);
        }
      };
      const apply = (image: string, replicas: number): unknown =>
        world.apply({ ...withMount, image, replicas, rollout: policy });
      apply('a', 2);
      await world.settle();
      for (const one of events) {
        check();
        if ('apply' in one) apply(one.apply, one.replicas);
        else if ('agent' in one) world.agent(one.agent);
        else if ('act' in one) {
          if (one.act === 'lose') await world.losePower(one.node, 17_000);
          else if (one.act === 'drain') world.run({ kind: 'node.drain', name: one.node, deadlineSeconds: 5 });
          else world.run({ kind: 'node.schedule', name: one.node, schedulable: true });
        } else if (one.step === 'commit') await world.commit();
        else if (one.step === 'tick') await world.tick(1_000);
        else if (one.step === 'newTerm') world.newTerm(nodes);
        else world.run({ kind: `service.${one.step}`, name: 'db' });
        await drained();
      }
      for (const name of nodes) world.run({ kind: 'node.schedule', name, schedulable: true });
      for (const name of nodes) world.connect(name);
      apply('last', 3);
      for (let round = 0; round < 2; round += 1) await world.settle();
      check();
      expect(world.running('db').map(({ spec }) => spec.workload.image)).toEqual(['last', 'last', 'last']);
      expect(world.rows()).toHaveLength(3);
      expect(world.errors).toEqual([]);
    }),
    { numRuns: 40 },
  );
});
