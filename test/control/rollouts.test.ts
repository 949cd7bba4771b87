// How a new revision replaces the one before, by the rules of `spec.rollout`: the real state and controllers, agents that obey.

import { expect, test } from 'vitest';
import type { RolloutAction } from '../../src/model/command.ts';
import type { Assignment, ServiceSpec } from '../../src/model/objects.ts';
import { isReady } from '../../src/model/services/replica.ts';
import { rolloutOf } from '../../src/model/services/rollout.ts';
import { applying } from '../state/lab.ts';
import { World } from './world.ts';

const nodes = ['node1', 'node2', 'node3'] as const;
const checked = {
  health: { ready: { http: '/' } },
  ports: [{ name: 'http' }],
} satisfies Partial<ServiceSpec>;

async function worldWith(service: Partial<ServiceSpec>): Promise<World> {
  const world = new World();
  world.control.start(1);
  for (const node of nodes) world.connect(node);
  apply(world, service);
  await world.settle();
  return world;
}

const apply = (world: World, service: Partial<ServiceSpec>): void =>
  void world.run(applying('shop', { web: service }));

const ask = (world: World, action: RolloutAction) =>
  world.run({ kind: 'service.rollout', name: 'web', action });

/** Time passes in small steps, in which everybody acts. */
async function pass(world: World, seconds: number, look: () => void = () => {}): Promise<void> {
  const endMs = world.now + seconds * 1_000;
  while (world.now < endMs) {
    await world.commit();
    look();
    for (const node of nodes) {
      if (world.control.liveNodes.has(node)) world.agent(node);
      look();
    }
    await world.tick();
  }
}

/** Of the replicas that run, in order. */
const revisions = (world: World): number[] =>
  world
    .running('web')
    .map(({ spec }) => spec.revision)
    .sort((a, b) => a - b);
const ids = (world: World): string[] => world.running('web').map(({ metadata }) => metadata.name);
const results = (world: World): string[] =>
  world.lab.state.revisionsOf('web').map(({ revision, result }) => `${revision} ${result}`);
const said = (world: World): string | undefined => world.condition('web', 'Progressing');

/** Indexes that a ready replica serves. */
const served = (world: World): number =>
  new Set(
    world
      .running('web')
      .filter(isReady)
      .map(({ spec }) => spec.index),
  ).size;

test('an old replica stops once its successor has been ready for `healthySeconds`', async () => {
  const world = await worldWith({ replicas: 2, rollout: { healthySeconds: 20 } });
  const stops: number[] = [];
  world.onChanges = (changes) => {
    for (const { before, after } of changes) {
      if (after?.kind !== 'Assignment' || before?.kind !== 'Assignment') continue;
      if (before.spec.desired === after.spec.desired) continue;
      const successor = world
        .running('web')
        .find(({ spec }) => spec.index === after.spec.index && spec.revision === 2);
      stops.push(world.lab.time - Date.parse(successor?.status.readySince ?? ''));
    }
  };
  apply(world, { replicas: 2, args: ['new'], rollout: { healthySeconds: 20 } });
  await pass(world, 19);
  expect(stops).toEqual([]);
  await pass(world, 60);
  expect(stops).toHaveLength(2);
  for (const readyMs of stops) expect(readyMs).toBeGreaterThanOrEqual(20_000);
  expect(revisions(world)).toEqual([2, 2]);
  expect(said(world)).toMatch(/^True Complete/);
});

test.each([
  ['a later leader has an earlier time', (world: World) => world.newTerm(nodes)],
  ['the clock of the leader is set back', () => {}],
])('a rollout goes on when %s', async (_, change) => {
  const world = await worldWith({ replicas: 2 });
  world.lab.time += 3_600_000;
  apply(world, { replicas: 2, args: ['new'] });
  await pass(world, 2);
  world.lab.time -= 3_600_000;
  change(world);
  await pass(world, 30);
  expect(revisions(world)).toEqual([2, 2]);
  expect(said(world)).toMatch(/^True Complete/);
});

test('a first deployment is complete as soon as it is ready', async () => {
  const world = await worldWith({ replicas: 0 });
  world.run(applying('blog', { posts: { replicas: 3, rollout: { healthySeconds: 3_600 } } }));
  await world.settle();
  expect(world.condition('posts', 'Progressing')).toMatch(/^True Complete/);
});

test.each([
  { rollout: {}, servedMin: 4, runningMax: 5 },
  { rollout: { surge: 3 }, servedMin: 4, runningMax: 7 },
  { rollout: { surge: 0, unavailable: 1 }, servedMin: 3, runningMax: 4 },
  { rollout: { surge: 1, unavailable: 2 }, servedMin: 2, runningMax: 5 },
])('$rollout: at least $servedMin of 4 serve, at most $runningMax run', async (example) => {
  const { rollout, servedMin, runningMax } = example;
  const world = await worldWith({ replicas: 4, rollout });
  apply(world, { replicas: 4, rollout, args: ['new'] });
  let [least, most] = [4, 4];
  await pass(world, 60, () => {
    least = Math.min(least, served(world));
    most = Math.max(most, world.running('web').length);
  });
  expect([least, most]).toEqual([servedMin, runningMax]);
  expect(revisions(world)).toEqual([2, 2, 2, 2]);
});

test('an old replica that holds the port of its successor goes first, one at a time', async () => {
  const fixed = { replicas: 3, ports: [{ name: 'http', port: 80 }], rollout: { surge: 2 } };
  const world = await worldWith(fixed);
  apply(world, { ...fixed, args: ['new'] });
  let least = 3;
  await pass(world, 60, () => {
    least = Math.min(least, served(world));
  });
  expect(least).toBe(2);
  expect(revisions(world)).toEqual([2, 2, 2]);
});

test('where an old replica has to go first, one that does not serve does', async () => {
  const placement = { labels: {}, strategy: 'spread', apart: true } as const;
  const apart = { ...checked, replicas: 3, placement };
  const world = await worldWith(apart);
  world.readiness = ({ spec }) => spec.index !== 1 || spec.revision === 2;
  await pass(world, 2);
  expect(served(world)).toBe(2);
  apply(world, { ...apart, args: ['new'] });
  let least = 3;
  await pass(world, 60, () => {
    least = Math.min(least, served(world));
  });
  expect(least).toBe(2);
  expect(revisions(world)).toEqual([2, 2, 2]);
});

test('recreate: every old replica has ended before a new one starts', async () => {
  const recreated = { replicas: 3, rollout: { strategy: 'recreate' } } as const;
  const world = await worldWith(recreated);
  const seen = new Set<string>();
  const look = (): void => void seen.add([...new Set(revisions(world))].join());
  apply(world, { ...recreated, args: ['new'] });
  await pass(world, 20, look);
  expect([...seen]).toEqual(['1', '', '2']);
  expect(world.running('web')).toHaveLength(3);
  apply(world, { ...recreated, args: ['new'], resources: { cpu: 99, memory: 0 } });
  await pass(world, 20);
  expect(revisions(world)).toEqual([2, 2, 2]); // it fits nowhere: what runs stays
});

test('a version that crashes is reverted: the replicas that still run are kept, and the reason is told', async () => {
  const world = await worldWith({ ...checked, replicas: 3 });
  const before = ids(world);
  world.nodeFault = ({ spec }) =>
    spec.workload.args[0] === 'broken'
      ? { reason: 'CRASH_LOOP', message: 'exit code 3; it wrote last:\nno database' }
      : undefined;
  apply(world, { ...checked, replicas: 3, args: ['broken'] });
  let least = 3;
  await pass(world, 30, () => {
    least = Math.min(least, served(world));
  });
  expect(least).toBe(3);
  expect(ids(world)).toEqual(before);
  expect(revisions(world)).toEqual([3, 3, 3]);
  expect(world.lab.state.assignments.size).toBe(3);
  expect(world.lab.service('web').spec.args).toEqual([]);
  expect(results(world)).toEqual(['1 complete', '2 failed', '3 complete']);
  const why = /replica 0 failed on node\d: CRASH_LOOP: exit code 3; it wrote last:\nno database$/;
  expect(world.lab.state.revisionsOf('web')[1]?.message).toMatch(why);
  expect(said(world)).toMatch(/^False Reverted: revision 2 was reverted to revision 1: replica 0/);
  expect(said(world)).toMatch(why);
  expect(rolloutOf(world.lab.service('web'), world.running('web'))).toMatchObject({
    state: 'failed',
    reverted: expect.stringMatching(why) as string,
  });

  // Whoever asks for what runs has what they want.
  apply(world, { ...checked, replicas: 3 });
  await world.settle();
  expect(said(world)).toBe('True Complete: every replica is of revision 3');
  expect(ids(world)).toEqual(before);
});

test('a version that never becomes ready is reverted after `deadlineSeconds`, over changes of the leader', async () => {
  const service = { ...checked, replicas: 3, rollout: { deadlineSeconds: 60 } };
  const world = await worldWith(service);
  const before = ids(world);
  world.readiness = ({ spec }) => spec.workload.args[0] !== 'deaf';
  await world.settle();
  apply(world, { ...service, args: ['deaf'] });
  let least = 3;
  const look = (): void => {
    least = Math.min(least, served(world));
  };
  for (let change = 0; change < 3; change += 1) {
    await pass(world, 15, look);
    expect(revisions(world)).toEqual([1, 1, 1, 2]);
    world.lab.term += 1;
    world.lab.noop();
    world.control.start(world.lab.term);
    for (const node of nodes) world.control.sessionOpened(node);
  }
  await pass(world, 60, look);
  expect(least).toBe(3);
  expect(ids(world)).toEqual(before);
  expect(said(world)).toMatch(/: replica 0 on node\d was not ready within 60 s$/);
  expect(results(world)).toEqual(['1 complete', '2 failed', '3 complete']);
});

/** The leader has led for a while, and its clock is a day behind the log's time. */
async function worldBehindLog(service: Partial<ServiceSpec>): Promise<World> {
  const world = await worldWith(service);
  world.lab.logTimeMin = world.lab.time + 86_400_000;
  await pass(world, 90);
  return world;
}

test.each([{ healthySeconds: 30 }, { healthySeconds: 0, canary: { replicas: 1, seconds: 30 } }])(
  "a rollout with %j waits that long while the log's time is ahead of the leader's clock",
  async (rollout) => {
    const world = await worldBehindLog({ replicas: 2, rollout });
    apply(world, { replicas: 2, rollout, args: ['new'] });
    await pass(world, 20);
    expect(revisions(world).filter((revision) => revision === 2)).toEqual([2]);
    await pass(world, 50);
    expect(results(world)).toEqual(['1 complete', '2 complete']);
  },
);

test("a rollout has its whole deadline while the log's time is ahead of the leader's clock", async () => {
  const service = { ...checked, replicas: 3, rollout: { deadlineSeconds: 60 } };
  const world = await worldBehindLog(service);
  world.readiness = ({ spec }) => spec.workload.args[0] !== 'deaf';
  apply(world, { ...service, args: ['deaf'] });
  await pass(world, 40);
  expect(revisions(world)).toEqual([1, 1, 1, 2]);
  await pass(world, 60);
  expect(results(world)).toEqual(['1 complete', '2 failed', '3 complete']);
});

test('replicas that were replaced come back, and a revert that fails itself stops', async () => {
  const service = { ...checked, replicas: 3 };
  const world = await worldWith(service);
  const [, , last = ''] = ids(world);
  let isBroken = false;
  world.crashes = ({ spec }) => isBroken && spec.revision > 1;
  apply(world, { ...service, args: ['new'] });
  while (revisions(world).filter((revision) => revision === 2).length < 3) await pass(world, 1);
  isBroken = true;
  const third = world.running('web').find(({ spec }) => spec.index === 2 && spec.revision === 2);
  const { name } = third!.metadata;
  world.processesOf(third!.spec.node).delete(name);
  world.run(world.lab.reporting(name, 'failed', { reason: 'CRASH_LOOP' }));
  await pass(world, 30);
  expect(ids(world)).toContain(last);
  expect(results(world)).toEqual(['1 complete', '2 failed', '3 failed']);
  expect(said(world)).toMatch(/^False ReplicaFailed: replica 0 failed/);
  const index = world.lab.state.appliedIndex;
  await pass(world, 600);
  expect(world.lab.state.appliedIndex).toBe(index);
  expect(served(world)).toBe(3);
});

test.each([
  { what: 'without a ready check', service: {} },
  { what: 'with onFailure: stop', service: { ...checked, rollout: { onFailure: 'stop' } } as const },
])('a failed version stops $what', async ({ service }) => {
  const world = await worldWith({ ...service, replicas: 2 });
  world.crashes = ({ spec }) => spec.revision === 2;
  apply(world, { ...service, replicas: 2, args: ['broken'] });
  await pass(world, 30);
  expect(revisions(world)).toEqual([1, 1]);
  expect(said(world)).toMatch(/^False ReplicaFailed/);
  expect(results(world)).toEqual(['1 complete', '2 failed']);
});

test('a changed setting with which replicas fail is reverted to the text that the revision has kept', async () => {
  const world = new World();
  world.control.start(1);
  for (const node of nodes) world.connect(node);
  world.run({ kind: 'setting.put', name: 'mode', data: 'good' });
  apply(world, { ...checked, env: { MODE: '${settings.mode}' } });
  await world.settle();
  world.crashes = ({ spec }) => spec.workload.env['MODE'] === 'bad';
  world.run({ kind: 'setting.put', name: 'mode', data: 'bad' });
  await pass(world, 30);
  expect(results(world)).toEqual(['1 complete', '2 failed', '3 complete']);
  expect(world.running('web').map(({ spec }) => spec.workload.env['MODE'])).toEqual(['good']);
});

test('a canary is tried for `seconds`, then the others follow', async () => {
  const service = { replicas: 4, rollout: { canary: { replicas: 2, seconds: 120 } } };
  const world = await worldWith(service);
  apply(world, { ...service, args: ['new'] });
  await pass(world, 100);
  expect(revisions(world)).toEqual([1, 1, 2, 2]);
  expect(said(world)).toBe(
    'True Canary: revision 2 is tried on 2 replica(s): the others follow once it was ready for 120 s',
  );
  await pass(world, 100);
  expect(revisions(world)).toEqual([2, 2, 2, 2]);
  expect(said(world)).toMatch(/^True Complete/);
});

test('a manual canary waits for `promote`, however long, or goes back with `abort`', async () => {
  const service = { replicas: 3, rollout: { canary: { replicas: 1, manual: true } } } as const;
  const world = await worldWith(service);
  apply(world, { ...service, args: ['new'] });
  await pass(world, 900);
  expect(revisions(world)).toEqual([1, 1, 2]);
  expect(said(world)).toMatch(/^True Canary: .*`orion rollout promote web` replaces the others$/);
  const index = world.lab.state.appliedIndex;
  await pass(world, 60);
  expect(world.lab.state.appliedIndex).toBe(index);
  expect(ask(world, 'promote')).toMatchObject({ kind: 'object' });
  await pass(world, 30);
  expect(revisions(world)).toEqual([2, 2, 2]);

  apply(world, { ...service, args: ['newer'] });
  await pass(world, 30);
  const kept = world.running('web').filter(({ spec }) => spec.revision === 2);
  expect(kept).toHaveLength(2);
  ask(world, 'abort');
  await pass(world, 30);
  expect(world.lab.service('web').spec.args).toEqual(['new']);
  expect(revisions(world)).toEqual([4, 4, 4]);
  expect(ids(world)).toEqual(expect.arrayContaining(kept.map(({ metadata }) => metadata.name)));
  expect(said(world)).toBe('False Reverted: revision 3 was reverted to revision 2: it was aborted by a user');
});

test('a paused rollout replaces nothing, but missing replicas start; the next revision begins unpaused', async () => {
  const world = await worldWith({ replicas: 3 });
  apply(world, { replicas: 3, args: ['new'] });
  ask(world, 'pause');
  const before = ids(world);
  await pass(world, 900);
  expect(ids(world)).toEqual(before);
  expect(said(world)).toMatch(/^True Paused: .*`orion rollout resume web` continues it$/);
  world.run({ kind: 'service.scale', name: 'web', replicas: 4 });
  await pass(world, 10);
  expect(revisions(world)).toEqual([1, 1, 1, 1]);
  ask(world, 'resume');
  await pass(world, 60);
  expect(revisions(world)).toEqual([2, 2, 2, 2]);
  apply(world, { replicas: 4, args: ['newer'] });
  ask(world, 'pause');
  apply(world, { replicas: 4, args: ['newest'] });
  await pass(world, 60);
  expect(revisions(world)).toEqual([4, 4, 4, 4]);
});

test('what makes no sense of a rollout is refused', async () => {
  const world = await worldWith({});
  expect(ask(world, 'pause')).toMatchObject({ code: 'CONFLICT' });
  expect(world.lab.refusal({ kind: 'service.rollout', name: 'absent', action: 'pause' })).toBe('NOT_FOUND');
  apply(world, { args: ['new'] });
  expect(ask(world, 'promote')).toMatchObject({
    code: 'CONFLICT',
    message: 'The service "web" has no canary: its rollout continues automatically.',
  });
  ask(world, 'abort');
  expect(ask(world, 'abort')).toMatchObject({ code: 'CONFLICT' });
});

test('a replica lost in a rollout is replaced, and the rollout goes on', async () => {
  const world = await worldWith({ replicas: 3 });
  apply(world, { replicas: 3, args: ['new'] });
  await pass(world, 4);
  const lost = world.running('web').find(({ spec }: Assignment) => spec.revision === 1)!.spec.node;
  world.processesOf(lost).clear();
  world.control.sessionClosed(lost);
  await pass(world, 60);
  expect(revisions(world)).toEqual([2, 2, 2]);
  expect(said(world)).toMatch(/^True Complete/);
});
