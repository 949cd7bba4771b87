// Drains, cordons and shutdowns of nodes, as the controllers carry them out.

import { expect, test } from 'vitest';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { isReady } from '../../src/model/services/replica.ts';
import { applying } from '../state/lab.ts';
import { World } from './world.ts';

type Services = Record<string, Partial<ServiceSpec>>;

async function worldWith(services: Services, nodes: readonly string[]): Promise<World> {
  const world = new World();
  world.control.start(1);
  for (const node of nodes) world.connect(node);
  world.run(applying('shop', services));
  await world.settle();
  return world;
}

const drain = (world: World, name: string, deadlineSeconds?: number): void =>
  void world.run({ kind: 'node.drain', name, deadlineSeconds });

function drained(world: World, node: string): string | undefined {
  const condition = world.lab.node(node).status.conditions.find(({ type }) => type === 'Drained');
  return condition && `${condition.status} ${condition.reason}: ${condition.message}`;
}

const nodesOf = (world: World, service: string): string[] =>
  world
    .running(service)
    .map(({ spec }) => spec.node)
    .sort();

/** Lets everybody act for `steps`; `look` after each. */
async function watch(world: World, look: () => void, steps = 150): Promise<void> {
  for (let step = 0; step < steps; step += 1) {
    await world.commit();
    look();
    for (const node of world.control.liveNodes) world.agent(node);
    look();
    await world.tick();
  }
}

test('a drained node ends empty, and never does a replica less serve than is asked for', async () => {
  const world = await worldWith({ web: { replicas: 4 }, api: { replicas: 2 } }, ['a', 'b']);
  world.connect('c');
  drain(world, 'a');
  const counts = { web: 4, api: 2 };
  let most = 0;
  await watch(world, () => {
    for (const [service, wanted] of Object.entries(counts)) {
      const rows = world.lab.state.assignmentsOfService(service);
      expect(rows.filter(isReady).length).toBeGreaterThanOrEqual(wanted);
      most = Math.max(most, rows.filter(({ spec }) => spec.successor !== undefined).length);
    }
  });
  expect(most).toBe(1); // one at a time
  expect(world.processesOf('a').size).toBe(0);
  expect(nodesOf(world, 'web')).toHaveLength(4);
  expect(drained(world, 'a')).toBe('True Empty: no replica is left');
  expect(world.condition('web', 'Progressing')).toMatch(/^True Complete/);
  const { appliedIndex } = world.lab.state;
  await world.settle();
  expect(world.lab.state.appliedIndex).toBe(appliedIndex); // K7
});

test('a rollout policy sets how many replicas move at a time', async () => {
  const world = await worldWith({ web: { replicas: 6, rollout: { surge: 3 } } }, ['a', 'b']);
  world.connect('c');
  drain(world, 'a');
  let most = 0;
  await watch(world, () => {
    const rows = world.lab.state.assignmentsOfService('web');
    most = Math.max(most, rows.filter(({ spec }) => spec.successor !== undefined).length);
  });
  expect(most).toBe(3);
  expect(nodesOf(world, 'web')).not.toContain('a');
});

test.each([{ strategy: 'recreate' }, { surge: 0, unavailable: 1 }] as const)(
  'a service with rollout %o never has a copy too many',
  async (rollout) => {
    const world = await worldWith({ db: { rollout } }, ['a']);
    world.connect('b');
    drain(world, 'a');
    await watch(world, () => expect(world.running('db').length).toBeLessThanOrEqual(1));
    expect(nodesOf(world, 'db')).toEqual(['b']);
  },
);

test('a new leader continues a drain', async () => {
  const world = await worldWith({ web: { replicas: 4 } }, ['a', 'b']);
  world.connect('c');
  drain(world, 'a');
  await watch(world, () => undefined, 3);
  expect(world.processesOf('a').size).toBeGreaterThan(0);
  world.control.stop();
  world.lab.term += 1;
  world.lab.noop();
  world.control.start(world.lab.term);
  for (const node of ['a', 'b', 'c']) world.connect(node);
  await world.settle();
  expect(world.processesOf('a').size).toBe(0);
  expect(drained(world, 'a')).toMatch(/^True/);
});

test('a drain names what blocks it, writes nothing while it waits, and goes on once it can', async () => {
  const onSsd = { placement: { labels: { disk: 'ssd' }, strategy: 'spread' } } as const;
  const world = new World();
  world.control.start(1);
  world.connect('a', { labels: { disk: 'ssd' } });
  world.connect('b', { cpu: 1 });
  const big = { resources: { cpu: 2, memory: 0 } };
  world.run(applying('shop', { web: onSsd, big, job: { restart: 'never', ...onSsd } }));
  await world.settle();
  drain(world, 'a');
  await world.settle();
  expect(drained(world, 'a')).toBe(
    'False Blocked: 3 replicas are left; big 0: no other node takes it: 1 node(s) take no new replicas, 1 node(s) lack cpu; ' +
      'job 0: it runs only once, and the drain waits for its end; web 0: no other node has the label disk=ssd',
  );
  expect(world.condition('web', 'Progressing')).toBe(
    'True RollingOut: replica 0 is to leave a, which is drained',
  );
  const { appliedIndex } = world.lab.state;
  await world.settle();
  expect(world.lab.state.appliedIndex).toBe(appliedIndex);
  world.run({ kind: 'node.label', name: 'b', labels: { disk: 'ssd' } });
  await world.settle();
  expect(nodesOf(world, 'web')).toEqual(['b']);
  expect(drained(world, 'a')).toMatch(/^False Blocked: 2 replicas are left; big 0: .*; job 0: /);
});

test('a replica of the revision before leaves with that revision while the rollout is paused', async () => {
  const world = await worldWith({ web: { replicas: 2 } }, ['a', 'b']);
  world.run(applying('shop', { web: { replicas: 2, args: ['new'] } }));
  world.run({ kind: 'service.rollout', name: 'web', action: 'pause' });
  drain(world, 'a');
  await world.settle();
  const revisions = (): number[] => world.running('web').map(({ spec }) => spec.revision);
  expect(drained(world, 'a')).toMatch(/^True/);
  expect(revisions()).toEqual([1, 1]);
  world.run({ kind: 'service.rollout', name: 'web', action: 'resume' });
  await world.settle();
  expect(revisions()).toEqual([2, 2]);
  expect(nodesOf(world, 'web')).toEqual(['b', 'b']);
});

test('after the deadline the replicas that are left are stopped, and what runs once does not run again', async () => {
  const world = await worldWith({ web: {}, job: { restart: 'never' } }, ['a']);
  drain(world, 'a', 30);
  await world.settle();
  expect(world.processesOf('a').size).toBe(2);
  world.lab.time += 30_000;
  await world.settle();
  expect(world.processesOf('a').size).toBe(0);
  expect(drained(world, 'a')).toBe('True Empty: no replica is left');
  world.connect('b');
  await world.settle();
  expect(nodesOf(world, 'web')).toEqual(['b']);
  expect(world.running('job')).toEqual([]);
});

test('a replica whose replacement fails stays, and the drain says so', async () => {
  const world = await worldWith({ web: {} }, ['a']);
  world.connect('b');
  world.crashes = ({ spec }) => spec.node === 'b';
  drain(world, 'a');
  await world.settle();
  expect(nodesOf(world, 'web')).toEqual(['a']);
  world.crashes = () => false;
  world.connect('c');
  await world.settle();
  expect(world.lab.state.assignmentsOfService('web').some(isReady)).toBe(true);
});

test('a replica that cannot start where it was moved to is tried on the next node', async () => {
  const world = await worldWith({ web: {} }, ['a']);
  for (const node of ['b', 'c']) world.connect(node);
  world.nodeFault = ({ spec }) =>
    spec.node === 'b' ? { reason: 'SPAWN_FAILED', message: 'no folder' } : undefined;
  drain(world, 'a');
  await watch(world, () => {
    expect(world.lab.state.assignmentsOfService('web').some(isReady)).toBe(true);
  });
  expect(nodesOf(world, 'web')).toEqual(['c']);
});

test('the replicas of a machine that shuts down are replaced while it stops them, and it is given up with its session', async () => {
  const world = await worldWith({ web: { replicas: 2 } }, ['a', 'b']);
  world.run({ kind: 'node.evict', fence: world.lab.fence, node: 'a', cause: 'shutdown' });
  for (let step = 0; step < 10; step += 1) {
    await world.commit();
    world.agent('b');
    await world.tick(1);
  }
  expect(nodesOf(world, 'web')).toEqual(['a', 'b', 'b']); // a has not stopped its own yet
  world.agent('a');
  world.control.sessionClosed('a', true);
  await world.tick();
  await world.commit();
  expect(world.lab.node('a').status).toMatchObject({
    state: 'down',
    conditions: [{ type: 'Ready', reason: 'ShutDown' }],
  });
});

test('a machine whose agent dies while it shuts down may still run replicas: it is given up for its silence alone', async () => {
  const rollout = { strategy: 'recreate' } as const;
  const world = await worldWith({ db: { onIsolation: 'stop', rollout } }, ['a', 'b']);
  const [node = ''] = nodesOf(world, 'db');
  world.run({ kind: 'node.evict', fence: world.lab.fence, node, cause: 'shutdown' });
  world.control.sessionClosed(node);
  const pass = async (seconds: number): Promise<void> => {
    for (let ms = 0; ms < seconds * 1_000; ms += 500) {
      await world.tick(500);
      while (await world.commit());
    }
  };
  await pass(8);
  expect(world.lab.state.assignmentsOfService('db').map(({ spec }) => spec.node)).toEqual([node]);
  await pass(3);
  expect(world.lab.state.assignmentsOfService('db').map(({ spec }) => spec.node)).not.toContain(node);
});

test('a drain that must stop replicas first counts those that are missing already', async () => {
  const rollout = { surge: 0, unavailable: 2 };
  const world = await worldWith({ web: { replicas: 4, rollout } }, ['a', 'b']);
  world.readiness = ({ spec }) => spec.node !== 'b';
  await world.settle();
  drain(world, 'a');
  await watch(world, () => {
    expect(world.lab.state.assignmentsOfService('web').filter(isReady)).toHaveLength(2);
  });
  world.readiness = () => true;
  await world.settle();
  expect(nodesOf(world, 'web')).toEqual(['b', 'b', 'b', 'b']);
});

test('what runs on every node stays when one is drained, is updated there, and leaves with its machine', async () => {
  const world = await worldWith({ agent: { everyNode: true }, web: {} }, ['a', 'b']);
  drain(world, 'a', 10);
  await world.settle();
  expect(drained(world, 'a')).toBe('True Empty: no replica is left');
  world.lab.time += 20_000;
  world.run({ kind: 'service.restart', name: 'agent' });
  await world.settle();
  expect(world.running('agent').map(({ spec }) => [spec.node, spec.revision])).toEqual([
    ['a', 2],
    ['b', 2],
  ]);
  world.run({ kind: 'node.evict', fence: world.lab.fence, node: 'a', cause: 'shutdown' });
  await world.settle();
  expect(nodesOf(world, 'agent')).toEqual(['b']);
  expect(world.condition('agent', 'Placed')).toMatch(/^True/);
});

test('replicas that their placement does not permit any more move without a gap', async () => {
  const world = await worldWith({ web: { replicas: 2 } }, ['a', 'b']);
  for (const node of ['c', 'd']) world.connect(node, { labels: { disk: 'ssd' } });
  const placement = { labels: { disk: 'ssd' }, strategy: 'spread' } as const;
  world.run(applying('shop', { web: { replicas: 2, placement } }));
  await watch(world, () => {
    const ready = world.lab.state.assignmentsOfService('web').filter(isReady);
    expect(ready.length).toBeGreaterThanOrEqual(2);
  });
  expect(nodesOf(world, 'web')).toEqual(['c', 'd']);
});
