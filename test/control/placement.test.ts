// Where replicas go: `where`, `spreadBy` and `apart` of `placement`.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { MachineFacts } from '../../src/model/scheduling/machine-facts.ts';
import type { Placement } from '../../src/model/scheduling/placement-schema.ts';
import { isReserving } from '../../src/model/services/replica.ts';
import { applying } from '../state/lab.ts';
import { World } from './world.ts';

const placement = (fields: Partial<Placement>): { placement: Placement } => ({
  placement: { labels: {}, strategy: 'spread', ...fields },
});

/** Nodes in their zones, connected. */
function worldOf(zones: Readonly<Record<string, string>>): World {
  const world = new World();
  world.control.start(1);
  for (const [node, zone] of Object.entries(zones)) world.connect(node, { labels: { zone } });
  return world;
}

/** Replicas of web, by the zone of their nodes. */
function byZone(world: World): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const { metadata } of world.lab.state.nodes.values()) counts[metadata.labels['zone'] ?? ''] ??= 0;
  for (const { spec } of world.running('web')) {
    const zone = world.lab.node(spec.node).metadata.labels['zone'] ?? '';
    counts[zone] = (counts[zone] ?? 0) + 1;
  }
  return counts;
}

/** The most replicas of web that stand on one node, those that are still being stopped included. */
function mostOnOneNode(world: World): number {
  const rows = world.lab.state.assignmentsOfService('web').filter(isReserving);
  const nodes = rows.map(({ spec }) => spec.node);
  return Math.max(0, ...nodes.map((node) => nodes.filter((other) => other === node).length));
}

test('`where` selects nodes by their labels, and replicas follow when it changes', async () => {
  const world = worldOf({ a: 'east', b: 'west', c: 'west' });
  world.run(
    applying('shop', { web: { replicas: 2, ...placement({ where: 'zone in (west, north), !slow' }) } }),
  );
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@b', '1@c']);
  world.run(applying('shop', { web: { replicas: 2, ...placement({ where: 'zone=east' }) } }));
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@a', '1@a']);
  expect(world.lab.service('web').status.revision).toBe(1);
  world.run(applying('shop', { web: { replicas: 2, ...placement({ where: 'zone=south' }) } }));
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@a', '1@a']);
  expect(world.condition('web', 'Placed')).toMatch(/^False .*3 node\(s\) do not match zone=south$/);
});

test('`spreadBy` fills the values of a label evenly, however many nodes have them', async () => {
  const world = worldOf({ a: 'east', b: 'east', c: 'east', d: 'west' });
  world.run(applying('shop', { web: { replicas: 4, ...placement({ spreadBy: 'zone' }) } }));
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@a', '1@d', '2@b', '3@d']);
});

test('apart: what finds no free node waits, and starts on the next one that comes', async () => {
  const world = worldOf({ a: 'east', b: 'west' });
  world.run(applying('shop', { web: { replicas: 3, ...placement({ apart: true }) } }));
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@a', '1@b']);
  expect(world.condition('web', 'Placed')).toMatch(/2 node\(s\) have a replica already$/);
  world.connect('c');
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@a', '1@b', '2@c']);
});

test('apart, asked for later, moves replicas that share a node; nothing else restarts', async () => {
  const world = worldOf({ a: 'east' });
  world.run(applying('shop', { web: { replicas: 2 } }));
  await world.settle();
  const [first] = world.running('web');
  world.connect('b');
  world.run(applying('shop', { web: { replicas: 2, ...placement({ apart: true }) } }));
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@a', '1@b']);
  expect(world.running('web').map(({ metadata }) => metadata.name)).toContain(first?.metadata.name);
});

test('a rollout of an apart service that fills all nodes, or more than there are, stops the old replica first', async () => {
  for (const replicas of [2, 3]) {
    const world = worldOf({ a: 'east', b: 'west' });
    const version = (args: string[]): void =>
      void world.run(applying('shop', { web: { replicas, args, ...placement({ apart: true }) } }));
    version(['v1']);
    await world.settle();
    version(['v2']);
    await world.settle();
    expect(world.running('web').map(({ spec }) => spec.workload.args)).toEqual([['v2'], ['v2']]);
  }
});

const names = ['a', 'b', 'c', 'd', 'e'] as const;
const zones = { a: 'east', b: 'east', c: 'east', d: 'west', e: 'north' };
const event = fc.oneof(
  fc.record({ kind: fc.constant('apply' as const), replicas: fc.nat(6), version: fc.nat(3) }),
  fc.constantFrom({ kind: 'commit' as const }, { kind: 'commit' as const }, { kind: 'restart' as const }),
  fc.record({ kind: fc.constant('agent' as const), node: fc.constantFrom(...names) }),
  fc.record({ kind: fc.constant('lose' as const), node: fc.constantFrom(...names) }),
);

test('never two replicas of an apart service stand on one node, whatever happens', async () => {
  await fc.assert(
    fc.asyncProperty(fc.array(event, { minLength: 5, maxLength: 40 }), async (events) => {
      const world = worldOf(zones);
      for (const one of events) {
        if (one.kind === 'apply') {
          const { replicas, version } = one;
          world.run(
            applying('shop', { web: { replicas, args: [`v${version}`], ...placement({ apart: true }) } }),
          );
        } else if (one.kind === 'restart') world.run({ kind: 'service.restart', name: 'web' });
        else if (one.kind === 'commit') await world.commit();
        else if (one.kind === 'agent') world.agent(one.node);
        else if (one.kind === 'lose') {
          world.processesOf(one.node).clear();
          world.control.sessionClosed(one.node);
          for (let ms = 0; ms < 11_000; ms += 500) await world.tick(500);
          world.connect(one.node);
        }
        expect(mostOnOneNode(world)).toBeLessThanOrEqual(1);
      }
      await world.settle();
      expect(mostOnOneNode(world)).toBeLessThanOrEqual(1);
      const wanted = world.lab.state.services.get('web')?.spec.replicas ?? 0;
      expect(world.running('web')).toHaveLength(Math.min(wanted, names.length));
      expect(world.errors).toEqual([]);
    }),
    { numRuns: 60 },
  );
});

test('the values of `spreadBy` differ by one replica at most, after each start and each rollout', async () => {
  await fc.assert(
    fc.asyncProperty(
      fc.array(fc.constantFrom('east', 'west', 'north'), { minLength: 1, maxLength: 6 }),
      fc.nat(9),
      fc.nat(9),
      async (zonesOf, before, after) => {
        const world = worldOf(Object.fromEntries(zonesOf.map((zone, i) => [`n${i}`, zone])));
        for (const [version, replicas] of [before, before + after].entries()) {
          const args = [`v${version}`];
          world.run(applying('shop', { web: { replicas, args, ...placement({ spreadBy: 'zone' }) } }));
          await world.settle();
          const counts = Object.values(byZone(world));
          expect(counts.reduce((sum, count) => sum + count, 0)).toBe(replicas);
          expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
        }
      },
    ),
    { numRuns: 40 },
  );
});

const factsWith = (gpus: readonly string[], node: string): MachineFacts => ({
  arch: 'x64',
  gpus: gpus.map((id) => ({ id, vendor: 'nvidia', model: 'A100', memory: 1 })),
  disks: [],
  runtimes: [{ name: 'node', version: node }],
});

/** Which processors each replica of web has. */
const gpusOfWeb = (world: World): readonly (readonly string[] | undefined)[] =>
  world.running('web').map(({ spec }) => spec.gpus);

test('gpus: each replica has its own, also after a rollout, and what finds none waits', async () => {
  const world = worldOf({});
  world.connect('a', { facts: factsWith(['g1', 'g2', 'g3'], '20.1.0') });
  world.connect('b', {});
  world.run(applying('shop', { web: { replicas: 2, ...placement({ gpus: 1 }) } }));
  await world.settle();
  expect(gpusOfWeb(world)).toEqual([['g1'], ['g2']]);
  world.run(applying('shop', { web: { replicas: 1, ...placement({ gpus: 3 }) } }));
  await world.settle();
  expect(gpusOfWeb(world)).toEqual([['g1', 'g2', 'g3']]);
  expect(world.lab.service('web').status.revision).toBe(2);
  const web = { replicas: 1, ...placement({ gpus: 3 }) };
  world.run(applying('shop', { web, other: { replicas: 1, ...placement({ gpus: 1 }) } }));
  await world.settle();
  expect(world.condition('other', 'Placed')).toMatch(/2 node\(s\) lack free graphics processors/);
});

test('a replica goes where the version of its runtime is', async () => {
  const world = worldOf({});
  world.connect('a', { facts: factsWith([], '20.1.0') });
  world.connect('b', { facts: factsWith([], '22.4.0') });
  world.run(
    applying('shop', { web: { replicas: 2, runtimeVersion: '22' }, api: { runtimeVersion: '22.5' } }),
  );
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@b', '1@b']);
  expect(world.condition('api', 'Placed')).toMatch(/2 node\(s\) lack the runtime node 22.5/);
});

test('a rollout under a new leader does not give all replicas to the first agent that connects', async () => {
  const world = worldOf({ a: 'east', b: 'east', c: 'east' });
  const web = { replicas: 3, rollout: { surge: 3, healthySeconds: 0 } };
  world.run(applying('shop', { web }));
  await world.settle();
  world.newTerm(['a']);
  world.run(applying('shop', { web: { ...web, args: ['v2'] } }));
  for (let round = 0; round < 5; round += 1) {
    await world.tick();
    while ((await world.commit()) || world.agent('a'));
  }
  expect(world.replicas('web')).toEqual(['0@a', '1@b', '2@c']); // and none has stopped to make room
  for (const node of ['b', 'c']) world.connect(node);
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@a', '1@b', '2@c']);
  expect(world.running('web').map(({ spec }) => spec.revision)).toEqual([2, 2, 2]);
});

test('a rollout stops no replica for its port while the agent of a free node may return any moment', async () => {
  const world = worldOf({ a: 'east', b: 'east' });
  const web = { replicas: 1, ports: [{ name: 'http', port: 80 }] };
  world.run(applying('shop', { web }));
  await world.settle();
  world.newTerm(['a']);
  world.run(applying('shop', { web: { ...web, args: ['v2'] } }));
  await world.tick();
  while (await world.commit());
  expect(world.replicas('web')).toEqual(['0@a']);
  world.connect('b');
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@b']);
});

test('a node takes as many replicas with large settings as fit, although the plan expects more', async () => {
  const world = worldOf({ a1: 'a' });
  const files = ['one', 'two', 'three', 'four'].map((name) => ({ setting: name, path: name }));
  for (const { setting } of files)
    world.run({ kind: 'setting.put', name: setting, data: 'x'.repeat(255_000) });
  world.run(applying('shop', { web: { replicas: 20, files } }));
  await world.settle();
  expect(world.running('web')).toHaveLength(15);
  expect(world.condition('web', 'Placed')).toMatch(/as much as an agent can be told of/);
});
