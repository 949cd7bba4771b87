// How control works: when it plans, what it has in flight, how it starts, stops, and takes refusals.

import { expect, test } from 'vitest';
import { OrionError } from '../../src/lib/errors.ts';
import { controlLimits } from '../../src/server/control/limits.ts';
import { batched, creation, rolloutKey } from '../../src/server/control/plan.ts';
import { applying } from '../state/lab.ts';
import { drained, World } from './world.ts';

async function worldWithService(replicas: number): Promise<World> {
  const world = new World();
  world.control.start(1);
  world.connect('node1');
  world.run(applying('shop', { web: { replicas } }));
  await drained();
  return world;
}

const kinds = (world: World): string[] => world.proposals.map(({ body }) => body.kind);

test('nothing is proposed before control starts, or after it stops', async () => {
  const world = new World();
  world.connect('node1');
  world.run(applying('shop', { web: {} }));
  await world.tick();
  expect(world.proposals).toEqual([]);
  world.control.start(1);
  await drained();
  expect(kinds(world)).toEqual(['service.conditions']);
  world.proposals.length = 0;
  world.control.stop();
  world.run(applying('shop', { web: { replicas: 3 } }));
  await world.tick(60_000);
  expect(world.proposals).toEqual([]);
  expect(world.control.liveNodes.size).toBe(0);
});

test('work that was due when control stopped is not done', async () => {
  const world = new World();
  world.run(applying('shop', { web: {} }));
  world.control.start(1);
  world.control.stop();
  await drained();
  expect(world.proposals).toEqual([]);
});

test('every command carries the term it was decided in', async () => {
  const world = await worldWithService(2);
  world.lab.term = 2;
  world.control.start(2);
  world.control.sessionOpened('node1');
  await world.tick();
  const fences = world.proposals.map(({ term, body }) => [term, 'fence' in body && body.fence.term]);
  expect(new Set(fences.map(String))).toEqual(new Set(['1,1', '2,2']));
});

test('a deposed leader’s commands change nothing, whoever lets them through', async () => {
  const world = await worldWithService(2);
  world.lab.term = 2;
  const refusals = world.proposals.map(({ body }) => world.lab.refusal(body));
  expect(refusals).toEqual(['STALE', 'STALE']);
  expect(world.lab.state.assignments.size).toBe(0);
});

test('a service is not planned again until the commands of its last plan have settled', async () => {
  const world = await worldWithService(2);
  expect(kinds(world)).toEqual(['assignment.createSome', 'service.conditions']);
  for (let ms = 0; ms < 3 * controlLimits.controlResyncMs; ms += 100) await world.tick();
  expect(world.proposals).toHaveLength(2);
  await world.commit();
  await world.tick();
  expect(world.proposals).toHaveLength(1);
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@node1', '1@node1']);
});

test('two services planned at once share what is free, though neither is applied yet', async () => {
  const world = new World();
  world.control.start(1);
  world.connect('node1', { cpu: 2 });
  await drained();
  const greedy = { resources: { cpu: 2, memory: 0 } };
  world.run(applying('shop', { web: greedy }));
  await drained();
  world.run(applying('blog', { posts: greedy }));
  await drained();
  const created = world.proposals.filter(({ body }) => body.kind === 'assignment.createSome');
  expect(created).toHaveLength(1);
});

test('commands in flight are bounded, and the rest follows', async () => {
  const world = new World();
  world.control.start(1);
  world.connect('node1');
  const names = Array.from({ length: controlLimits.controlCommandsMax }, (_, i) => `web-${i}`);
  world.run(applying('shop', Object.fromEntries(names.map((name) => [name, {}]))));
  await drained();
  expect(world.proposals).toHaveLength(controlLimits.controlCommandsMax);
  await world.settle();
  expect(names.flatMap((name) => world.replicas(name))).toHaveLength(names.length);
  expect(world.errors).toEqual([]);
});

test('new replicas share entries of a bounded size', async () => {
  const world = new World();
  world.control.start(1);
  world.connect('node1');
  world.run(applying('shop', { web: { replicas: controlLimits.controlBatchMax + 3 } }));
  await drained();
  const sizes = world.proposals.map(({ body }) =>
    body.kind === 'assignment.createSome' ? body.replicas.length : body.kind,
  );
  expect(sizes).toEqual([controlLimits.controlBatchMax, 3, 'service.conditions']);
  await world.settle();
  expect(world.replicas('web')).toHaveLength(controlLimits.controlBatchMax + 3);
});

test('a creation never overtakes another command of its plan', async () => {
  const service = (await worldWithService(2)).lab.service('web');
  const between = { kind: 'rollout.promote', ...rolloutKey(service) } as const;
  const plan = [creation(service, 0, 'a'), between, { ...creation(service, 1, 'b'), replaces: 'old' }];
  expect(batched(plan)).toMatchObject([
    { replicas: [{ index: 0, node: 'a' }] },
    between,
    { replicas: [{ index: 1, node: 'b', replaces: 'old' }] },
  ]);
});

test('a refused plan is made anew, after a wait that grows', async () => {
  const world = await worldWithService(1);
  const waits: number[] = [];
  for (let round = 0; round < 8; round += 1) {
    for (const { settle } of world.proposals.splice(0)) {
      settle({ result: { kind: 'refused', code: 'STALE', message: '', issues: [] } });
    }
    await drained();
    const refusedMs = world.now;
    while (world.proposals.length === 0) await world.tick(10);
    waits.push(world.now - refusedMs);
  }
  expect(waits).toEqual([50, 100, 200, 400, 800, 1_600, 2_000, 2_000]);
  expect(world.errors).toEqual([]);
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@node1']);
});

test('waits grow with refusals in a row alone', async () => {
  const world = await worldWithService(1);
  const refuseAll = async (): Promise<void> => {
    for (const { settle } of world.proposals.splice(0)) settle(new OrionError('BUSY', 'full'));
    await drained();
  };
  await refuseAll();
  world.run({ kind: 'service.delete', name: 'web' });
  await world.tick(controlLimits.controlRetryMs);
  world.run(applying('shop', { web: {} }));
  await drained();
  await refuseAll();
  expect(world.proposals).toEqual([]);
  await world.tick(controlLimits.controlRetryMs);
  expect(kinds(world)).toContain('assignment.createSome');
});

test('a full or leaderless cluster is weather; a bug is told', async () => {
  const world = await worldWithService(1);
  const [create, conditions] = world.proposals.splice(0);
  create?.settle(new OrionError('BUSY', 'full'));
  conditions?.settle({ result: { kind: 'refused', code: 'INTERNAL', message: 'entry 9', issues: [] } });
  await drained();
  expect(world.errors).toMatchObject([{ code: 'INTERNAL', message: 'entry 9' }]);
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@node1']);
});

test('what an earlier run hears late changes nothing in a later one', async () => {
  const world = await worldWithService(1);
  const late = world.proposals.splice(0);
  world.control.stop();
  world.control.start(1);
  world.control.sessionOpened('node1');
  await drained();
  for (const { settle } of late) settle(new OrionError('NO_LEADER', ''));
  await drained();
  expect(world.proposals).toHaveLength(2);
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@node1']);
});

test('an idle cluster writes nothing, however long it is looked at', async () => {
  const world = await worldWithService(3);
  await world.settle();
  const index = world.lab.state.appliedIndex;
  for (let ms = 0; ms < 10 * controlLimits.controlResyncMs; ms += 100) await world.tick();
  expect(world.proposals).toEqual([]);
  expect(world.lab.state.appliedIndex).toBe(index);
});

test('a change that control was not told of is found by the next look at everything', async () => {
  const world = await worldWithService(1);
  await world.settle();
  world.lab.run({ kind: 'service.scale', name: 'web', replicas: 2 });
  await world.tick();
  expect(world.proposals).toEqual([]);
  await world.settle();
  for (let ms = 0; ms < controlLimits.controlResyncMs; ms += 100) await world.tick();
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@node1', '1@node1']);
});

test('a new leader finishes what the old one began', async () => {
  const world = await worldWithService(3);
  await world.commit();
  world.control.stop();
  world.lab.term = 2;
  world.proposals.length = 0;
  world.control.start(2);
  world.control.sessionOpened('node1');
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@node1', '1@node1', '2@node1']);
  expect(world.running('web')).toHaveLength(3);
});

test('one change of a node’s state is in flight at a time', async () => {
  const world = await worldWithService(0);
  await world.settle();
  world.control.sessionClosed('node1');
  for (let ms = 0; ms < 20_000; ms += 100) await world.tick();
  expect(kinds(world)).toEqual(['node.state']);
});

test('planning that takes long lets everything else have its turn between two services', async () => {
  const world = new World();
  world.control.start(1);
  world.connect('node1');
  const services = Object.fromEntries(Array.from({ length: 5 }, (_, i) => [`web-${i}`, {}]));
  const planned: number[] = [];
  const { services: table } = world.lab.state;
  const get = table.get.bind(table);
  table.get = (name) => {
    world.now += controlLimits.controlTurnMs; // each look at a service takes as long as a turn may
    return get(name);
  };
  world.run(applying('shop', services));
  for (let turn = 0; turn < 100 && kinds(world).length < 10; turn += 1) {
    planned.push(kinds(world).length);
    await Promise.resolve(); // Planning begins first, so this turn also has what it asks for with `soon`.
    await new Promise((resolve) => setImmediate(resolve));
  }
  const steps = planned.map((count, turn) => count - (planned[turn - 1] ?? 0));
  expect(Math.max(...steps)).toBeLessThanOrEqual(2); // one service, with a replica and its conditions
  expect(kinds(world).filter((kind) => kind === 'assignment.createSome')).toHaveLength(5);
});

test('a new leader without sessions leaves what was said of a replica that fits nowhere', async () => {
  const world = await worldWithService(1);
  await world.settle();
  world.run(applying('blog', { posts: { placement: { labels: { disk: 'ssd' }, strategy: 'spread' } } }));
  await world.settle();
  const said = world.condition('posts', 'Placed');
  expect(said).toMatch(/1 node\(s\) lack the labels/);
  world.control.start(1);
  await drained();
  expect(world.proposals).toEqual([]);
  expect(world.condition('posts', 'Placed')).toBe(said);
});
