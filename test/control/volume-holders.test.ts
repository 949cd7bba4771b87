// The specs, groups, holders and tasks of volumes.

import { expect, test } from 'vitest';
import { groupsIn } from '../../src/features/volumes/control/groups.ts';
import { ordersByNode } from '../../src/features/volumes/control/orders.ts';
import { diffOf } from '../../src/server/api/resources/diff.ts';
import { CopyWorld, mounting } from './copy-world.ts';

test('a later apply updates the spec, and only --prune resets one that is no longer listed', async () => {
  const world = await CopyWorld.with();
  const before = world.row();
  const result = world.applyApp({ volumes: [{ name: 'data', everySeconds: 5, failover: 'auto' }] });
  expect(result).toMatchObject({
    changes: expect.arrayContaining([{ kind: 'Volume', name: 'data', action: 'updated' }]),
  });
  expect(diffOf([{ before, after: world.row() }]).map(({ path, after }) => [path, after])).toEqual([
    ['spec.everySeconds', 5],
    ['spec.failover.afterSeconds', 60],
    ['spec.failover.maxAgeSeconds', 900],
  ]);
  world.applyApp({ volumes: [{ name: 'data', external: true }], prune: false });
  world.applyApp({});
  expect(world.row().spec.everySeconds).toBe(5);
  world.applyApp({ prune: true });
  expect(world.row().spec).toEqual({});
});

test('a volume gets a holder, and regular copies write nothing to the log', async () => {
  const world = await CopyWorld.with();
  const { length } = world.lab.log;
  await world.pass(10);
  expect(world.status()).toMatchObject({
    holders: ['n2'],
    copies: [{ node: 'n2', epoch: 1 }],
    sizeBytes: 1e9,
  });
  expect([world.status().warnings, world.row().status.copies, world.lab.log.length]).toEqual([
    undefined,
    undefined,
    length,
  ]);
});

test('an owner gives up a copy from its time as a holder, but only while its holder has one', async () => {
  const world = await CopyWorld.with();
  const { copies } = world.disk('n2');
  for (const [name, copy] of copies) world.disk('n1').copies.set(name, copy);
  copies.clear();
  world.lagging.add('n2');
  await world.pass(3);
  expect(world.copies()).toEqual(['n1']);
  world.lagging.clear();
  await world.pass(3);
  expect(world.copies()).toEqual(['n2']);
});

test('groups merge and split with the mounts, and a merged one has common holders and the strictest values', async () => {
  const volumes = [
    { name: 'a', everySeconds: 5 },
    { name: 'b', copies: 2, pauseSeconds: 1 },
  ];
  const placement = { placement: { labels: { own: 'yes' } } };
  const services = { db: { ...mounting('a'), ...placement }, web: { ...mounting('b'), ...placement } };
  const world = await CopyWorld.with({ services, volumes });
  world.connect('n1', { labels: { own: 'yes' } });
  await world.pass(5);
  const groups = (): unknown =>
    groupsIn(world.lab.state).map((one) => one.volumes.map(({ metadata }) => metadata.name));
  expect([groups(), world.copies('a').length]).toEqual([[['a'], ['b']], 1]);

  world.applyApp({ services, volumes, jobs: { dump: mounting('a', 'b') } });
  await world.pass(3);
  expect([groups(), world.copies('a')]).toEqual([[['a', 'b']], ['n2', 'n3']]);
  expect(ordersByNode(world.facts).get('n3')?.groups).toMatchObject([
    { owner: 'n1', everySeconds: 5, pauseSeconds: 1, holders: [{ node: 'n2', port: 7_000 }, { node: 'n3' }] },
  ]);

  world.applyApp({ services, volumes, prune: true });
  await world.pass(3);
  expect([groups(), world.copies('a').length, world.copies('b').length]).toEqual([[['a'], ['b']], 1, 2]);
});

const facts = (arch: string): object => ({ facts: { arch, gpus: [], disks: [], runtimes: [] } });

test.each<[string, (world: CopyWorld) => unknown]>([
  ['has another architecture', (world) => world.connect('n2', facts('arm64'))],
  ['cannot run the service', (world) => world.connect('n2', { runtimes: ['node'] })],
  ['lacks space', (world) => world.spareBytes.set('n2', 1e9 - 1)],
])('a node that %s is not the first choice', async (_why, change) => {
  const world = await CopyWorld.with({ volumes: [{ name: 'data', copies: 0 }] });
  change(world);
  world.applyApp({ volumes: [{ name: 'data' }] });
  await world.pass(3);
  expect(world.copies()).toEqual(['n3']);
});

test.each<[string, (world: CopyWorld) => unknown]>([
  ['can no longer run the service', (world) => world.connect('n2', { runtimes: ['node'] })],
  ['has reached the reserve of its disk', (world) => world.spareBytes.set('n2', -1)],
])('a holder that %s gets a successor', async (_why, change) => {
  const world = await CopyWorld.with();
  change(world);
  await world.pass(5);
  expect([world.status().holders, world.copies()]).toEqual([['n3'], ['n3']]);
});

test('a volume without a holder has a warning', async () => {
  const world = await CopyWorld.with({ volumes: [{ name: 'data', copies: 0 }] });
  expect(world.status().warnings).toBeUndefined();
  for (const node of ['n2', 'n3']) world.spareBytes.set(node, 0);
  world.applyApp({ volumes: [{ name: 'data' }] });
  await world.pass(2);
  expect(world.status().warnings).toEqual([expect.stringContaining('no other node can keep a copy')]);
});

test('a drained holder keeps its copy until its successor has one, and while the owner is down', async () => {
  const world = await CopyWorld.with();
  world.lagging.add('n3');
  world.run({ kind: 'node.drain', name: 'n2' });
  await world.pass(3);
  expect([world.status().holders, world.copies()]).toEqual([['n2', 'n3'], ['n2']]);

  world.lagging.clear();
  await world.pass(1);
  world.kill('n1');
  await world.pass(12);
  expect(world.copies()).toEqual(['n2', 'n3']);
  world.connect('n1');
  await world.pass(3);
  expect([world.status().holders, world.copies()]).toEqual([['n3'], ['n3']]);
});

test('the drain of a holder waits for the copy of a successor, unless there can be none', async () => {
  const world = await CopyWorld.with();
  const isDrained = (node: string): string | undefined =>
    world.lab.node(node).status.conditions.find(({ type }) => type === 'Drained')?.status;
  world.lagging.add('n3');
  world.run({ kind: 'node.drain', name: 'n2' });
  await world.pass(3);
  expect(isDrained('n2')).toBe('False');
  world.lagging.clear();
  await world.pass(4);
  expect([isDrained('n2'), world.copies()]).toEqual(['True', ['n3']]);

  world.run({ kind: 'node.drain', name: 'n3' });
  await world.pass(3);
  expect([isDrained('n3'), world.copies()]).toEqual(['True', ['n3']]);
});

test('a holder is replaced after a long outage, but not after a reboot', async () => {
  const world = await CopyWorld.with();
  world.kill('n2');
  await world.pass(15);
  expect(world.status()).toMatchObject({
    holders: ['n2'],
    copies: [{ node: 'n2' }],
    warnings: ['its holder n2 is down'],
  });
  world.lab.time += 300_000; // Only the date jumps.
  await world.pass(3);
  expect(world.status().holders).toEqual(['n2']);
  await world.pass(300);
  world.connect('n2');
  await world.pass(3);
  expect([world.status().holders, world.copies()]).toEqual([['n3'], ['n3']]);
});

test('a copy that is too old has a warning', async () => {
  const world = await CopyWorld.with();
  world.lab.time += 600_000;
  expect(world.status().warnings).toEqual(['the copy on n2 is 10 min old']);
});

test('a requested copy is a task of the whole group, and ends with a result', async () => {
  const world = await CopyWorld.with({ services: { db: mounting('data', 'logs') } });
  const request = (id: string): unknown =>
    world.run({ kind: 'volume.startTask', name: 'data', id, task: 'copy' });
  expect([request('one'), request('two')]).toMatchObject([{ kind: 'done' }, { code: 'CONFLICT' }]);
  await world.pass(2);
  expect([world.status('logs').tasks, world.status('logs').results]).toEqual([
    undefined,
    [{ id: 'one', kind: 'copy', time: expect.any(String) }],
  ]);

  world.kill('n1');
  request('three');
  await world.pass(13);
  expect(world.status().results).toMatchObject([{ id: 'three', error: 'the node n1 is down' }]);
});

test('the deletion of a volume is sent to every node', async () => {
  const world = await CopyWorld.with();
  world.applyApp({ services: { web: {} }, prune: true });
  await world.pass(2);
  const { name, uid } = world.row().metadata;
  expect(world.run({ kind: 'volume.delete', name }).kind).toBe('deleted');
  expect(world.lab.node('n2').status.deletedVolumes).toEqual([{ name, uid }]);
});
