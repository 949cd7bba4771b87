// Placement by the scores of a plugin, with the real controllers and state.

import { expect, test } from 'vitest';
import type { ServiceSpec } from '../../src/model/objects.ts';
import type { NodeScores } from '../../src/protocol/plugin-messages.ts';
import { applying } from '../state/lab.ts';
import { World } from './world.ts';

const placement = { labels: {}, strategy: 'spread', plugin: 'p' } as const;

async function pass(world: World, ticks = 3): Promise<void> {
  for (let at = 0; at < ticks; at += 1) {
    await world.tick();
    await world.settle();
  }
}

async function worldWith(ask: World['askPlugin'], web: Partial<ServiceSpec> = {}): Promise<World> {
  const world = new World();
  world.askPlugin = ask;
  world.control.start(world.lab.term);
  for (const node of ['a', 'b', 'c']) world.connect(node, { labels: { zone: node === 'a' ? 'x' : 'y' } });
  world.run(
    applying('shop', {
      web: { replicas: 4, placement, ...web },
      other: { replicas: 1, resources: { cpu: 0, memory: 0 } },
    }),
  );
  await pass(world);
  return world;
}

const nodesOf = (world: World): string =>
  world
    .running('web')
    .map(({ spec }) => spec.node)
    .toSorted()
    .join('');

test.each<[string, NodeScores, Partial<ServiceSpec>, string]>([
  ['the highest score wins', { b: 1, c: 2, unknown: 9 }, {}, 'cccc'],
  ['the strategy breaks ties', { a: -1 }, {}, 'bbcc'],
  ['a list scores each further replica', { a: [9, 1], c: [5, 2] }, {}, 'accc'],
  ['a full node takes no more', { b: 1, c: 2 }, { resources: { cpu: 2, memory: 0 } }, 'bbcc'],
  ['spreadBy comes first', { c: 2 }, { placement: { ...placement, spreadBy: 'zone' } }, 'aacc'],
])('%s', async (_rule, scores, web, nodes) => {
  expect(nodesOf(await worldWith(async () => scores, web))).toBe(nodes);
});

test('only its own service waits for a plugin', async () => {
  const world = await worldWith(() => new Promise(() => undefined));
  expect([nodesOf(world), world.running('other').length]).toEqual(['', 1]);
});

test('without scores the strategy decides, and one event says why', async () => {
  const world = await worldWith(() => Promise.reject(new Error('it crashed')), { replicas: 2 });
  world.run({ kind: 'service.scale', name: 'web', replicas: 3 });
  await pass(world);
  expect(nodesOf(world)).toBe('abc');
  expect(world.pluginEvents).toEqual(['plugin p gave no scores, so the strategy spread decides: it crashed']);
});

test('new scores place new replicas, and move none', async () => {
  const world = await worldWith(async () => ({ c: 1 }), { replicas: 2 });
  world.askPlugin = async () => ({ b: 1 });
  world.run({ kind: 'service.scale', name: 'web', replicas: 4 });
  await pass(world);
  expect(nodesOf(world)).toBe('bbcc');
});
