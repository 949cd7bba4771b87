// Priorities: who gives up room for whom, and that it ends.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Assignment, ServiceSpec } from '../../src/model/objects.ts';
import { priorityOf } from '../../src/model/services/replica.ts';
import { applying } from '../state/lab.ts';
import { secure } from '../state/roles.ts';
import { World } from './world.ts';

function worldOf(...nodes: readonly string[]): World {
  const world = new World();
  world.settleTicksMax = 500; // To shrink a story that never ends, fast-check runs it many times.
  world.control.start(1);
  for (const node of nodes) world.connect(node);
  return world;
}

/** Nodes have 4 cores. */
async function ask(world: World, name: string, spec: Partial<ServiceSpec> & { cpu?: number }): Promise<void> {
  const { cpu = 1, ...rest } = spec;
  world.run(applying(name, { [name]: { resources: { cpu, memory: 0 }, ...rest } }));
  await world.settle();
}

const told = (world: World, service: string): string[] =>
  [...world.lab.state.events.values()]
    .filter(({ spec }) => spec.regarding.name === service && spec.reason === 'Preempted')
    .map(({ spec }) => spec.message);

test('a replica takes the room of lower priorities, which are told why, and move where there is room', async () => {
  const world = worldOf('a');
  await ask(world, 'batch', { replicas: 4 });
  await ask(world, 'web', { cpu: 2, priority: 10 });
  expect(world.replicas('web')).toEqual(['0@a']);
  expect(world.replicas('batch')).toHaveLength(2);
  expect(told(world, 'batch')).toHaveLength(2);
  expect(told(world, 'batch')[0]).toMatch(/^replica \d on a made room for web, whose priority is 10$/);
  expect(world.condition('batch', 'Placed')).toMatch(/^False .*lack cpu/);
  expect(world.condition('web', 'Placed')).toMatch(/^True/);
  world.connect('b');
  await world.settle();
  expect(world.running('batch')).toHaveLength(4);
  expect(world.replicas('web')).toEqual(['0@a']);
});

test('only a privileged service preempts a privileged one', async () => {
  const world = new World();
  secure('locked', world.lab);
  world.control.start(1);
  world.connect('a');
  const key = { name: 'token', version: '1', data: '', key: '', generation: 1 };
  world.run({ kind: 'secret.put', sealed: key, bytes: 1 });
  world.run({ kind: 'setting.put', name: 'orion-otel', data: '{ endpoint: "http://a", secret: token }' });
  const privileged = { secrets: { env: { TOKEN: '${secrets.token}' } } };
  await ask(world, 'collector', privileged);
  await ask(world, 'big', { cpu: 4, priority: 1 });
  expect([world.replicas('collector'), world.replicas('big')]).toEqual([['0@a'], []]);
  const [{ metadata }] = world.running('collector') as [Assignment];
  const { name: assignmentId, resourceVersion } = metadata;
  const preempting = { assignmentId, resourceVersion, service: 'big', generation: 1 };
  expect(world.lab.refusal({ kind: 'assignment.preempt', fence: world.lab.fence, ...preempting })).toBe(
    'STALE',
  );
  await ask(world, 'urgent', { cpu: 4, priority: 2, ...privileged });
  expect([world.replicas('collector'), world.replicas('urgent')]).toEqual([[], ['0@a']]);
});

test('the lowest priorities go, and of those the fewest replicas', async () => {
  const world = worldOf('a');
  await ask(world, 'low', { cpu: 1, priority: 1 });
  await ask(world, 'small', { cpu: 1, priority: 2 });
  await ask(world, 'big', { cpu: 2, priority: 2 });
  const running = (): string[] => ['low', 'small', 'big'].filter((name) => world.replicas(name).length > 0);
  await ask(world, 'first', { cpu: 1, priority: 4 });
  expect(running()).toEqual(['small', 'big']);
  await ask(world, 'second', { cpu: 2, priority: 4 });
  expect(running()).toEqual(['small']);
});

test('a fixed port is taken over; equal priorities, and programs that run at most once, never give way', async () => {
  const world = worldOf('a');
  const ports = [{ name: 'http', port: 80 }];
  await ask(world, 'old', { ports });
  await ask(world, 'same', { ports });
  expect([world.replicas('old'), world.replicas('same')]).toEqual([['0@a'], []]);
  await ask(world, 'once', { cpu: 3, restart: 'never', priority: -5 });
  await ask(world, 'web', { ports, priority: 1 });
  expect([world.replicas('old'), world.replicas('web')]).toEqual([[], ['0@a']]);
  await ask(world, 'full', { cpu: 2, priority: 9 });
  expect([world.replicas('once'), world.replicas('full')]).toEqual([['0@a'], []]);
});

test('a changed priority restarts nothing', async () => {
  const world = worldOf('a');
  await ask(world, 'web', { replicas: 2 });
  const before = world.running('web').map(({ metadata }) => metadata.name);
  await ask(world, 'web', { replicas: 2, priority: 5 });
  expect(world.running('web').map(({ metadata }) => metadata.name)).toEqual(before);
  expect(world.lab.service('web').status.revision).toBe(1);
});

test('the freed room is kept for the replica, also by another leader', async () => {
  const world = worldOf('a');
  await ask(world, 'batch', { cpu: 4 });
  world.run(applying('web', { web: { resources: { cpu: 4, memory: 0 }, priority: 1 } }));
  while (world.proposals.every(({ body }) => body.kind !== 'assignment.preempt')) await world.tick();
  while (await world.commit());
  world.lab.term += 1;
  world.lab.noop();
  world.control.start(world.lab.term);
  world.connect('a');
  await world.settle();
  expect([world.replicas('batch'), world.replicas('web')]).toEqual([[], ['0@a']]);
  expect(told(world, 'batch')).toHaveLength(1);
});

const service = fc.record({
  name: fc.constantFrom('a', 'b', 'c', 'd', 'e'),
  cpu: fc.integer({ min: 1, max: 4 }),
  replicas: fc.nat(4),
  priority: fc.nat(3),
});

type Ask = readonly [name: string, cpu: number, replicas: number, priority: number];
const story = (...asks: readonly Ask[]) =>
  asks.map(([name, cpu, replicas, priority]) => ({ name, cpu, replicas, priority }));

/** Each of them once went round for ever, or stood still with room left. */
const stories = {
  'room that was taken from one is claimed where it was taken': [
    ['e', 3, 3, 0],
    ['d', 1, 1, 2],
    ['a', 1, 2, 0],
    ['e', 4, 3, 2],
    ['b', 2, 2, 3],
  ],
  'two services have one replica more, and wait for room of each other': [
    ['d', 3, 3, 3],
    ['c', 1, 1, 0],
    ['e', 1, 1, 0],
    ['c', 2, 2, 3],
    ['b', 1, 2, 0],
    ['d', 2, 4, 3],
  ],
  'a service waits for one that itself waits for the impossible': [
    ['c', 1, 1, 0],
    ['a', 2, 1, 1],
    ['d', 4, 2, 1],
    ['c', 3, 4, 1],
    ['d', 1, 3, 1],
    ['a', 1, 1, 1],
    ['b', 2, 1, 1],
    ['a', 4, 1, 0],
  ],
  'one replica can take no room, the next one can': [
    ['e', 3, 1, 1],
    ['b', 1, 3, 0],
    ['a', 2, 1, 0],
    ['d', 1, 2, 0],
    ['a', 3, 3, 1],
    ['b', 2, 1, 0],
    ['c', 1, 2, 1],
  ],
  'a service waits for a rollout, which waits for a lower priority that its claim blocks': [
    ['b', 4, 1, 1],
    ['a', 3, 3, 2],
    ['e', 1, 2, 3],
    ['b', 2, 0, 1],
    ['b', 4, 2, 1],
    ['a', 4, 4, 3],
    ['c', 4, 1, 3],
    ['c', 3, 2, 3],
    ['e', 2, 2, 1],
  ],
  'a later slot preempts, while the first one can take no room': [
    ['d', 2, 4, 0],
    ['a', 1, 1, 0],
    ['c', 2, 2, 1],
    ['d', 4, 3, 1],
  ],
  'the last good version had a higher priority': [
    ['c', 1, 1, 0],
    ['a', 2, 4, 1],
    ['d', 1, 1, 1],
    ['d', 2, 2, 0],
    ['c', 2, 2, 1],
  ],
} satisfies Record<string, Ask[]>;

test('whatever is asked for, preemption ends, and leaves no replica that lower priorities could make room for', async () => {
  await fc.assert(
    fc.asyncProperty(fc.array(service, { minLength: 2, maxLength: 10 }), async (asked) => {
      const world = worldOf('n1', 'n2', 'n3');
      for (const { name, ...spec } of asked) await ask(world, name, spec);
      const { state } = world.lab;
      for (const one of state.services.values()) {
        const { name } = one.metadata;
        if (world.running(name).length === one.spec.replicas) continue;
        for (const node of state.nodes.values()) {
          const rows = state.assignmentsOfNode(node.metadata.name);
          const kept = rows.filter(
            ({ spec }) => priorityOf(state.services.get(spec.service)) >= priorityOf(one),
          );
          const used = kept.reduce((sum, { spec }) => sum + spec.workload.resources.cpu, 0);
          expect(used + one.spec.resources.cpu).toBeGreaterThan(4);
        }
      }
      expect(world.errors).toEqual([]);
    }),
    { numRuns: 60, examples: Object.values(stories).map((asks) => [story(...asks)]) },
  );
});
