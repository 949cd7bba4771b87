// Moves that make nodes even: how they are planned, and what they leave.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { RebalanceController } from '../../src/features/rebalance/controller.ts';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { queuedMoves } from '../../src/model/scheduling/rebalance.ts';
import { rolloutOf } from '../../src/model/services/rollout.ts';
import type { PlannedMove } from '../../src/protocol/api/rebalance.ts';
import { planRebalance } from '../../src/server/control/scheduler/rebalance.ts';
import { applying } from '../state/lab.ts';
import { World } from './world.ts';

const zones: Readonly<Record<string, string>> = { a: 'east', b: 'east', c: 'west' };

function connect(world: World, node: string): void {
  world.connect(node, { labels: { zone: zones[node] ?? '' } });
}

/** All replicas start on the first node; the others join later. */
async function lopsided(services: Readonly<Record<string, Partial<ServiceSpec>>>): Promise<World> {
  const world = new World();
  world.control.start(1);
  connect(world, 'a');
  for (const [name, spec] of Object.entries(services)) world.run(applying(name, { [name]: spec }));
  await world.settle();
  connect(world, 'b');
  connect(world, 'c');
  await world.settle();
  return world;
}

function planned(world: World): readonly PlannedMove[] {
  const steps = planRebalance(world.lab.state, { liveNodes: undefined, wallMs: world.lab.time });
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** Makes every move, one after the other, each planned anew. */
async function rebalance(world: World): Promise<number> {
  for (let moves = 0; ; moves += 1) {
    const [next] = planned(world);
    if (next === undefined) return moves;
    const result = world.run({ kind: 'service.move', name: next.service, index: next.index, node: next.to });
    expect(result).toMatchObject({ kind: 'object', created: false });
    expect(world.running(next.service).map(({ metadata }) => metadata.name)).toContain(next.assignment);
    await world.settle();
    expect(world.replicas(next.service)).toContain(`${next.index}@${next.to}`);
  }
}

test('replicas move one at a time until nodes are even, and the plan says so before', async () => {
  const world = await lopsided({ web: { replicas: 3 }, db: { replicas: 1 } });
  const moves = planned(world);
  expect(moves.map(({ service, from, to }) => [service, from, to])).toEqual([
    ['web', 'a', 'b'],
    ['web', 'a', 'c'],
  ]);
  expect(await rebalance(world)).toBe(2);
  expect(
    world
      .running('web')
      .map(({ spec }) => spec.node)
      .sort(),
  ).toEqual(['a', 'b', 'c']);
  expect(world.errors).toEqual([]);
});

/** Ticks until the queue is empty, each time with the controller of another leader. Returns the events of the rebalance. */
async function carryOut(world: World, rounds = 10): Promise<readonly string[]> {
  const { state } = world.lab;
  for (let round = 0; round < rounds && queuedMoves(state.nodes.values()).length > 0; round += 1) {
    const controller = new RebalanceController({
      view: state,
      propose: async (_term, body) => ({ result: world.run(body) }),
      onError: (error) => world.errors.push(error),
    });
    controller.start(1);
    controller.tick();
    await world.settle();
  }
  expect(world.errors).toEqual([]);
  return [...state.events.values()].flatMap(({ spec }) =>
    spec.reason.startsWith('Rebalance') ? `${spec.reason}: ${spec.message}` : [],
  );
}

async function rebalancing(): Promise<World> {
  const world = await lopsided({ web: { replicas: 3 } });
  expect(world.run({ kind: 'rebalance.start', moves: planned(world) })).toEqual({ kind: 'done' });
  return world;
}

const nodesOf = (world: World): readonly string[] =>
  world
    .running('web')
    .map(({ spec }) => spec.node)
    .sort();

test('the cluster makes the confirmed moves by itself, and takes no second rebalance meanwhile', async () => {
  const world = await rebalancing();
  expect(world.run({ kind: 'rebalance.start', moves: planned(world) })).toMatchObject({ code: 'CONFLICT' });
  connect(world, 'a'); // The queue outlasts a registration.
  expect(await carryOut(world)).toEqual([expect.stringContaining('Rebalanced')]);
  expect([nodesOf(world), world.lab.node('a').spec.moves]).toEqual([['a', 'b', 'c'], undefined]);
});

test('a rebalance that is stopped completes its current move', async () => {
  const world = await rebalancing();
  await carryOut(world, 1);
  world.run({ kind: 'rebalance.stop' });
  expect([await carryOut(world), nodesOf(world)]).toEqual([[], ['a', 'a', 'b']]);
});

test('a rebalance skips a replica that has left meanwhile', async () => {
  const world = await rebalancing();
  world.run({ kind: 'service.move', name: 'web', index: planned(world)[0]?.index ?? 0, node: 'c' });
  await world.settle();
  expect([await carryOut(world), nodesOf(world)]).toEqual([
    [expect.stringContaining('Rebalanced')],
    ['a', 'c', 'c'],
  ]);
});

test.each<[string, (world: World) => unknown]>([
  ['is refused', (world) => world.run({ kind: 'node.schedule', name: 'b', schedulable: false })],
  [
    'fails',
    (world) =>
      (world.nodeFault = ({ spec }) =>
        spec.node === 'b' ? { reason: 'SPAWN_FAILED', message: 'no' } : undefined),
  ],
])('a move that %s ends the rebalance with a warning', async (_, obstruct) => {
  const world = await rebalancing();
  obstruct(world);
  expect(await carryOut(world)).toEqual([expect.stringMatching(/^RebalanceFailed: .*\bb\b/)]);
  expect(queuedMoves(world.lab.state.nodes.values())).toEqual([]);
});

test.for(['a', 'b'])('a rebalance ends although the node %s is lost during a move', async (node) => {
  const world = await rebalancing();
  const { resourceVersion } = world.lab.node('a').metadata;
  world.run({ kind: 'rebalance.beginMove', fence: world.lab.fence, node: 'a', resourceVersion });
  world.processesOf(node).clear();
  world.control.sessionClosed(node);
  while (world.lab.node(node).status.state !== 'down') await world.settle();
  expect(await carryOut(world)).toEqual([expect.stringMatching(/^Rebalance/)]);
  expect(world.replicas('web').filter((one) => !one.endsWith(`@${node}`))).toHaveLength(3);
});

test('a rebalance moves nothing to a node that is drained meanwhile', async () => {
  const world = await rebalancing();
  await carryOut(world, 1);
  world.run({ kind: 'node.drain', name: 'c' });
  expect([await carryOut(world), nodesOf(world)]).toEqual([
    [expect.stringContaining('RebalanceFailed')],
    ['a', 'a', 'b'],
  ]);
});

test('spreadBy counts before nodes, and what may not move stays', async () => {
  const spread = { placement: { labels: {}, strategy: 'spread' as const, spreadBy: 'zone' } };
  const world = await lopsided({ web: { replicas: 4, ...spread }, once: { replicas: 3, restart: 'never' } });
  await rebalance(world);
  expect(world.running('web').filter(({ spec }) => spec.node === 'c')).toHaveLength(2);
  expect(world.replicas('once')).toEqual(['0@a', '1@a', '2@a']);
});

test('a move is refused where the replica does not fit, or may not run twice', async () => {
  const world = await lopsided({ web: { ports: [{ name: 'http', port: 80 }] }, once: { restart: 'never' } });
  const move = (name: string, node: string, index = 0): unknown =>
    world.run({ kind: 'service.move', name, index, node });
  world.run(applying('other', { other: { ports: [{ name: 'http', port: 80 }] } }));
  await world.settle();
  const { resourceVersion } = world.lab.service('web').metadata;
  expect(move('web', 'a')).toMatchObject({ kind: 'object', object: { metadata: { resourceVersion } } }); // it is there
  expect(move('web', 'b', 1)).toMatchObject({
    code: 'CONFLICT',
    message: expect.stringContaining('none of'),
  });
  expect(move('once', 'b')).toMatchObject({ code: 'CONFLICT', message: expect.stringContaining('beside') });
  expect(move('web', world.running('other')[0]?.spec.node ?? '')).toMatchObject({
    code: 'CONFLICT',
    message: expect.stringContaining('fixed port in use'),
  });
  expect(move('web', 'nowhere')).toMatchObject({ code: 'CONFLICT' });
});

test('a move that follows a scale at once does not show the rollout as complete', async () => {
  const world = await lopsided({ web: { replicas: 2 } });
  world.run({ kind: 'service.scale', name: 'web', replicas: 3 });
  expect(world.run({ kind: 'service.move', name: 'web', index: 0, node: 'b' }).kind).toBe('object');
  const rollout = () => rolloutOf(world.lab.service('web'), world.lab.state.assignmentsOfService('web'));
  expect(rollout().state).toBe('waiting');
  await world.settle();
  expect(rollout()).toMatchObject({ state: 'complete', ready: 3 });
});

test('whatever runs, moves end, and leave no two nodes that differ by more than one replica', async () => {
  await fc.assert(
    fc.asyncProperty(
      fc.array(fc.integer({ min: 1, max: 5 }), { minLength: 1, maxLength: 4 }),
      async (counts) => {
        const world = await lopsided(
          Object.fromEntries(counts.map((replicas, i) => [`s${i}`, { replicas }])),
        );
        await rebalance(world);
        const totals = Object.keys(zones).map((node) => world.lab.state.assignmentsOfNode(node).length);
        expect(Math.max(...totals) - Math.min(...totals)).toBeLessThanOrEqual(1);
      },
    ),
    { numRuns: 15 },
  );
});
