// Replicas that change their nodes: in rollouts, for the sake of their placement, of other services, or of a broken node.

import { expect, test } from 'vitest';
import { limits } from '../../src/lib/limits.ts';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { whyOf } from '../../src/views/explain/why.ts';
import { applying } from '../state/lab.ts';
import { World } from './world.ts';

type Services = Record<string, Partial<ServiceSpec>>;

async function worldWith(services: Services, nodes: readonly string[]): Promise<World> {
  const world = new World();
  world.control.start(1);
  for (const node of nodes) world.connect(node);
  await apply(world, services);
  return world;
}

async function apply(world: World, services: Services): Promise<void> {
  world.run(applying('shop', services));
  await world.settle();
}

const revisions = (world: World, service: string): number[] =>
  world.running(service).map(({ spec }) => spec.revision);

/** Replicas on each node that has some, fewest first. */
function distribution(world: World, service: string): number[] {
  const counts = new Map<string, number>();
  for (const { spec } of world.running(service)) counts.set(spec.node, (counts.get(spec.node) ?? 0) + 1);
  return [...counts.values()].sort((a, b) => a - b);
}

const fixed = (port: number): Partial<ServiceSpec> => ({ ports: [{ name: 'http', port }] });
const onDisk = (disk: string): Partial<ServiceSpec> => ({
  placement: { labels: { disk }, strategy: 'spread' },
});

test.each([
  { replicas: 3, nodes: ['a', 'b', 'c'], spread: [1, 1, 1] },
  { replicas: 5, nodes: ['a', 'b', 'c'], spread: [1, 2, 2] },
  { replicas: 8, nodes: ['a', 'b', 'c', 'd'], spread: [2, 2, 2, 2] },
])(
  '$replicas replicas on $nodes stay spread, however often they are restarted',
  async ({ replicas, nodes, spread }) => {
    const world = await worldWith({ web: { replicas }, other: { resources: { cpu: 1, memory: 0 } } }, nodes);
    for (let restart = 0; restart < 5; restart += 1) {
      world.run({ kind: 'service.restart', name: 'web' });
      await world.settle();
      expect(distribution(world, 'web')).toEqual(spread);
    }
    expect(new Set(revisions(world, 'web'))).toEqual(new Set([6]));
  },
);

test('a rollout evens out replicas that stood together', async () => {
  const world = await worldWith({ web: { replicas: 3 } }, ['a']);
  for (const node of ['b', 'c']) world.connect(node);
  expect(distribution(world, 'web')).toEqual([3]);
  world.run({ kind: 'service.restart', name: 'web' });
  await world.settle();
  expect(distribution(world, 'web')).toEqual([1, 1, 1]);
});

test('a changed placement moves replicas, one at a time, and the rollout is not complete before', async () => {
  const world = await worldWith({ db: { replicas: 2 } }, ['a', 'b']);
  for (const node of ['c', 'd']) world.connect(node, { labels: { disk: 'ssd' } });
  world.run(applying('shop', { db: { replicas: 2, ...onDisk('ssd') } }));
  let served = 2;
  for (let step = 0; step < 200; step += 1) {
    await world.commit();
    for (const node of ['a', 'b', 'c', 'd']) world.agent(node);
    await world.tick();
    const running = world.running('db');
    served = Math.min(served, running.length);
    const isComplete = world.condition('db', 'Progressing')?.startsWith('True Complete') === true;
    const { generation } = world.lab.service('db').metadata;
    if (isComplete && world.lab.service('db').status.observedGeneration === generation) {
      expect(running.map(({ spec }) => spec.node).sort()).toEqual(['c', 'd']);
    }
  }
  expect(world.replicas('db')).toEqual(['0@c', '1@d']);
  expect(served).toBe(2);
  expect(revisions(world, 'db')).toEqual([1, 1]);
  expect(world.condition('db', 'Progressing')).toMatch(/^True Complete/);
});

test('a replica stays while no node has the labels that are asked for, and moves once there is one', async () => {
  const world = await worldWith({ db: {} }, ['a']);
  await apply(world, { db: onDisk('ssd') });
  expect(world.replicas('db')).toEqual(['0@a']);
  expect(world.condition('db', 'Placed')).toBe(
    'False NoNodeFits: replica 0 fits no node: 1 node(s) lack the labels',
  );
  expect(world.condition('db', 'Progressing')).toBe(
    'True RollingOut: replica 0 is to leave a, which its placement does not permit',
  );
  world.connect('b', { labels: { disk: 'ssd' } });
  await world.settle();
  expect(world.replicas('db')).toEqual(['0@b']);
  expect(world.condition('db', 'Placed')).toMatch(/^True/);
});

test('replicas leave a node that lost its label; what ended for good stays', async () => {
  const world = new World();
  world.control.start(1);
  for (const node of ['a', 'b']) world.connect(node, { labels: { disk: 'ssd' } });
  await apply(world, { db: { replicas: 2, ...onDisk('ssd') }, once: { restart: 'never', ...onDisk('ssd') } });
  const once = world.lab.state.assignmentsOfService('once')[0]?.metadata.name ?? '';
  const { node } = world.lab.assignment(once).spec;
  world.processesOf(node).delete(once);
  world.run(world.lab.reporting(once, 'exited'));
  world.connect(node, { labels: {} });
  await world.settle();
  const other = node === 'a' ? 'b' : 'a';
  expect(world.replicas('db')).toEqual([`0@${other}`, `1@${other}`]);
  expect(world.replicas('once')).toEqual([`0@${node}`]);
});

test.each([
  { what: 'exchange their ports', before: { blue: 1, green: 2 }, after: { blue: 2, green: 1 } },
  { what: 'pass them on in a circle', before: { a: 1, b: 2, c: 3 }, after: { a: 2, b: 3, c: 1 } },
  { what: 'pass them on the other way', before: { a: 1, b: 2, c: 3 }, after: { a: 3, b: 1, c: 2 } },
  { what: 'pass them on in a row', before: { a: 1, b: 2, c: 3 }, after: { a: 2, b: 3, c: 4 } },
  { what: 'take a port given up', before: { a: 1 }, after: { a: 9, b: 1 } },
  { what: 'pass them on, the last one first', before: { a: 4, b: 1, c: 2 }, after: { a: 1, b: 2, c: 3 } },
])('services that $what roll out, on one node and on several', async ({ before, after }) => {
  for (const nodes of [['n1'], ['n1', 'n2', 'n3']]) {
    const replicas = nodes.length;
    const services = (ports: Readonly<Record<string, number | undefined>>): Services =>
      Object.fromEntries(
        Object.entries(ports).map(([name, port]) => [name, { replicas, ...fixed(port ?? 0) }]),
      );
    const world = await worldWith(services(before), nodes);
    await apply(world, services(after));
    for (const [name, port] of Object.entries(after)) {
      const ports = world.running(name).map(({ spec }) => spec.workload.ports[0]?.port);
      expect([name, ports]).toEqual([name, Array.from({ length: replicas }, () => port)]);
      expect(world.condition(name, 'Progressing')).toMatch(/^True Complete/);
      expect(world.condition(name, 'Placed')).toMatch(/^True/);
    }
  }
});

test('three services roll out that each need a port of both others', async () => {
  const having = (...ports: readonly number[]): Partial<ServiceSpec> => ({
    ports: ports.map((port) => ({ name: `port-${port}`, port })),
  });
  const world = await worldWith({ a: having(3, 4), b: having(1, 5), c: having(2, 6) }, ['n1']);
  await apply(world, { a: having(1, 2), b: having(3, 6), c: having(4, 5) });
  expect(['a', 'b', 'c'].map((name) => revisions(world, name))).toEqual([[2], [2], [2]]);
});

test.each([
  { before: { a: 4, b: 1 }, after: { a: 1, b: 9 }, servedMin: 2 }, // a only waits
  { before: { a: 1, b: 2, c: 3 }, after: { a: 2, b: 3, c: 1 }, servedMin: 2 }, // one of the circle gives way
])(
  'of $before becoming $after at least $servedMin serve at any time',
  async ({ before, after, servedMin }) => {
    const services = (ports: object): Services =>
      Object.fromEntries(Object.entries(ports).map(([name, port]) => [name, fixed(Number(port))]));
    const world = await worldWith(services(before), ['n1']);
    world.run(applying('shop', services(after)));
    let served = Object.keys(after).length;
    for (let step = 0; step < 100; step += 1) {
      await world.commit();
      world.agent('n1');
      await world.tick();
      served = Math.min(served, Object.keys(after).filter((name) => world.running(name).length > 0).length);
    }
    expect(served).toBe(servedMin);
    expect(Object.keys(after).map((name) => revisions(world, name))).toEqual(
      Object.keys(after).map(() => [2]),
    );
  },
);

const missing = { reason: 'SPAWN_FAILED', message: 'there is no folder /srv/app\nand more' };

test('a replica that cannot start for a reason of its node is tried on another, and the node is avoided', async () => {
  const world = new World();
  world.control.start(1);
  for (const node of ['a', 'b']) world.connect(node);
  world.nodeFault = ({ spec }) => (spec.node === 'a' ? missing : undefined);
  await apply(world, { web: { replicas: 2 } });
  expect(world.replicas('web')).toEqual(['0@b', '1@b']);
  expect(world.condition('web', 'Progressing')).toMatch(/^True Complete/);
  const why = whyOf('web', {
    services: [world.lab.service('web')],
    jobs: [],
    nodes: [...world.lab.state.nodes.values()],
    assignments: [...world.lab.state.assignments.values()],
    events: [],
    wallMs: world.lab.time,
  });
  const [a, b] = why?.nodes ?? [];
  expect([a?.fits, b?.fits]).toEqual([false, true]);
  expect(a?.filters.find(({ passed }) => !passed)?.detail).toMatch(
    /^SPAWN_FAILED: there is no folder \/srv\/app; avoided until 20\d\d-.*Z$/,
  );

  // The next leader knows it, too, and so does the next replica.
  world.control.stop();
  world.control.start(1);
  for (const node of ['a', 'b']) world.control.sessionOpened(node);
  const created: string[] = [];
  world.onChanges = (changes) => {
    for (const { before, after } of changes) {
      if (before === undefined && after?.kind === 'Assignment') created.push(after.spec.node);
    }
  };
  world.run({ kind: 'service.scale', name: 'web', replicas: 3 });
  await world.settle();
  expect(created).toEqual(['b']);

  // After a while the node is tried again; a new revision tries it at once.
  world.nodeFault = () => undefined;
  world.lab.time += limits.nodeAvoidMs;
  world.run({ kind: 'service.scale', name: 'web', replicas: 4 });
  await world.settle();
  expect(created).toEqual(['b', 'a']);
});

test('a new revision tries every node again', async () => {
  const world = new World();
  world.control.start(1);
  for (const node of ['a', 'b']) world.connect(node);
  world.nodeFault = ({ spec }) => (spec.node === 'a' && spec.revision === 1 ? missing : undefined);
  await apply(world, { web: { replicas: 2 } });
  expect(distribution(world, 'web')).toEqual([2]);
  await apply(world, { web: { replicas: 2, args: ['mended'] } });
  expect(distribution(world, 'web')).toEqual([1, 1]);
  expect(world.condition('web', 'NodesUsable')).toBe('True NoneAvoided: no node is avoided');
});

test('a replica that starts nowhere is reported as failed where it was tried last', async () => {
  const world = new World();
  world.control.start(1);
  for (const node of ['a', 'b', 'c']) world.connect(node);
  await apply(world, { web: { replicas: 2 } });
  world.nodeFault = ({ spec }) => (spec.revision === 2 ? missing : undefined);
  await apply(world, { web: { replicas: 2, args: ['new'] } });
  expect(revisions(world, 'web')).toEqual([1, 1]);
  expect(world.condition('web', 'Progressing')).toMatch(
    /^False ReplicaFailed: replica 0 failed on [abc]: SPAWN_FAILED: there is no folder/,
  );
  const proposed = world.lab.state.appliedIndex;
  await world.settle();
  expect(world.lab.state.appliedIndex).toBe(proposed); // nobody moves it around
});
