// `everyNode`: one replica on each node that the placement permits.

import { expect, test } from 'vitest';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { applying } from '../state/lab.ts';
import { World } from './world.ts';

function worldOf(...nodes: readonly string[]): World {
  const world = new World();
  world.control.start(1);
  for (const node of nodes) world.connect(node, { labels: { disk: node === 'b' ? 'hdd' : 'ssd' } });
  return world;
}

async function ask(world: World, spec: Partial<ServiceSpec>): Promise<void> {
  world.run(applying('shop', { web: spec }));
  await world.settle();
}

const everywhere: Partial<ServiceSpec> = { everyNode: true, replicas: 0 };

async function lose(world: World, node: string): Promise<void> {
  world.processesOf(node).clear();
  world.control.sessionClosed(node);
  for (let ms = 0; ms < 11_000; ms += 500) await world.tick(500);
  await world.settle();
}

test('each node has one replica, also one that joins later, and keeps its index while others go and come', async () => {
  const world = worldOf('a', 'b');
  await ask(world, everywhere);
  expect(world.replicas('web')).toEqual(['0@a', '1@b']);
  world.connect('c');
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@a', '1@b', '2@c']);
  await lose(world, 'a');
  await lose(world, 'b');
  expect(world.replicas('web')).toEqual(['2@c']);
  expect(world.lab.service('web').status).toMatchObject({ desired: 1, ready: 1 });
  expect(world.condition('web', 'Progressing')).toMatch(/^True Complete/);
  world.connect('b');
  world.connect('a');
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@a', '1@b', '2@c']);
  expect(world.errors).toEqual([]);
});

test('placement selects the nodes, and a changed one starts and stops replicas on those that it concerns alone', async () => {
  const world = worldOf('a', 'b', 'c');
  const on = (where: string): Partial<ServiceSpec> => ({
    ...everywhere,
    placement: { labels: {}, strategy: 'spread', where },
  });
  await ask(world, on('disk=ssd'));
  expect(world.replicas('web')).toEqual(['0@a', '1@c']);
  const [first] = world.running('web');
  await ask(world, on('disk'));
  expect(world.replicas('web')).toEqual(['0@a', '1@c', '2@b']);
  await ask(world, on('disk=hdd'));
  expect(world.replicas('web')).toEqual(['2@b']);
  expect(first?.spec.node).toBe('a');
});

test('a service that had replicas keeps those that stand where they should', async () => {
  const world = worldOf('a', 'b');
  await ask(world, { replicas: 3 });
  const before = world.running('web').map(({ metadata }) => metadata.name);
  await ask(world, everywhere);
  expect(world.replicas('web')).toEqual(['0@a', '1@b']);
  expect(before).toEqual(expect.arrayContaining(world.running('web').map(({ metadata }) => metadata.name)));
  await ask(world, { replicas: 1 });
  expect(world.replicas('web')).toEqual(['0@a']);
});

test('a rollout reaches every node, and a full node holds up no other', async () => {
  const world = worldOf('a', 'b', 'c');
  world.run(applying('blog', { posts: { resources: { cpu: 4, memory: 0 } } }));
  await world.settle();
  await ask(world, { ...everywhere, resources: { cpu: 1, memory: 0 } });
  expect(world.replicas('web')).toEqual(['1@b', '2@c']);
  expect(world.condition('web', 'Placed')).toBe(
    'False NoNodeFits: replica 0 fits no node: 1 node(s) lack cpu (a)',
  );
  world.run({ kind: 'service.delete', name: 'posts' });
  await world.settle();
  await ask(world, { ...everywhere, args: ['v2'] });
  expect(world.replicas('web')).toEqual(['0@a', '1@b', '2@c']);
  expect(world.running('web').every(({ spec }) => spec.workload.args[0] === 'v2')).toBe(true);
});

test('it is not scaled', async () => {
  const world = worldOf('a');
  await ask(world, everywhere);
  expect(world.run({ kind: 'service.scale', name: 'web', replicas: 3 })).toMatchObject({
    kind: 'refused',
    code: 'CONFLICT',
    message: expect.stringContaining('everyNode'),
  });
});

test('the entry that changes a node also updates the status of a service without a replica there', () => {
  const { lab } = worldOf('a', 'b', 'c');
  const placement = { labels: { disk: 'ssd' }, strategy: 'spread' } as const;
  lab.run(applying('shop', { web: { ...everywhere, placement } }));
  const desired = (): number => lab.service('web').status.desired;
  expect(desired()).toBe(2);
  lab.run({ kind: 'node.label', name: 'b', labels: { disk: 'ssd' } });
  expect(desired()).toBe(3);
  lab.run({ kind: 'node.evict', fence: lab.fence, node: 'a', cause: 'shutdown' });
  expect(desired()).toBe(2);
  lab.nodeState('c', 'down');
  expect(desired()).toBe(1);
});
