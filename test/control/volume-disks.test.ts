// The leader's part of large volumes: named disks, keepers, reused files, and exports from holders.

import { expect, test } from 'vitest';
import { rankedTargets } from '../../src/features/volumes/control/evacuation.ts';
import { groupIn } from '../../src/features/volumes/control/groups.ts';
import { HolderPlanner } from '../../src/features/volumes/control/holders.ts';
import { ordersByNode } from '../../src/features/volumes/control/orders.ts';
import { holderForExport } from '../../src/features/volumes/export-source.ts';
import { present } from '../../src/lib/assert.ts';
import type { Place } from '../../src/model/volumes/place-schema.ts';
import { placeOf } from '../../src/model/volumes/places.ts';
import type { VolumeState } from '../../src/protocol/agent/volume-orders.ts';
import { nodeView } from '../../src/views/kinds/node.ts';
import { followerOf } from '../api/volume-follower.ts';
import { CopyWorld, mounting } from './copy-world.ts';

const hdd = { name: 'hdd', path: '/mnt/hdd' };
const library = {
  services: { gallery: mounting('photos', 'index') },
  volumes: [{ name: 'photos', disk: 'hdd' }],
};

/** The volume `data` is on n1, with a copy on n2. */
async function withDisks(...nodes: readonly string[]): Promise<CopyWorld> {
  const world = await CopyWorld.with();
  for (const name of nodes) world.run({ kind: 'node.addDisk', name, disk: hdd });
  return world;
}

const report = (world: CopyWorld, node: string, change: Partial<VolumeState>): void =>
  world.states.onReport(node, { ...present(world.states.current.get(node), 'it has reported'), ...change });

function keptOf(world: CopyWorld, name = 'data'): VolumeState['kept'][number] {
  const { uid } = world.row(name).metadata;
  return { name, uid, id: `kept-${name}`, reason: 'rollout', time: new Date(0).toISOString(), path: '/kept' };
}

const move = (world: CopyWorld, name: string, to: string): string =>
  JSON.stringify(world.run({ kind: 'volume.begin', id: name, operation: 'move', name, to }));

const holdersIn = (world: CopyWorld, spareBytes: number): readonly string[] =>
  new HolderPlanner([], world.facts, () => spareBytes).eventualHolders(groupIn(world.lab.state, world.row()));

test('a group and its copies wait for nodes that have its disk', async () => {
  const world = await withDisks();
  world.applyApp(library);
  await world.pass(3);
  expect(world.row('photos').status.phase).toBe('pending');
  world.run({ kind: 'node.addDisk', name: 'n3', disk: hdd });
  await world.pass(5);
  expect(world.where()).toContain('gallery@n3');
  expect(world.status('photos').warnings?.join()).toContain('orion node disk add n1 hdd PATH');
  expect(move(world, 'index', 'n2')).toContain('orion node disk add n2 hdd PATH');
  world.run({ kind: 'node.addDisk', name: 'n2', disk: hdd });
  await world.pass(3);
  expect(world.copies('index')).toEqual(['n2']);
  expect(ordersByNode(world.facts).get('n3')).toMatchObject({
    disks: [hdd],
    groups: [{ volumes: [{ name: 'index' }, { disk: 'hdd' }] }],
  });
  expect(world.run({ kind: 'node.removeDisk', name: 'n2', disk: 'hdd' })).toMatchObject({ code: 'CONFLICT' });
});

test('the claim of a new volume has its disk', async () => {
  const world = await withDisks('n3');
  world.applyApp(library);
  await world.tick(1_000);
  while (await world.commit());
  expect(
    world.lab.state.assignmentsOfService('gallery')[0]?.spec.volumes?.find(({ disk }) => disk === 'hdd'),
  ).toMatchObject({ name: 'photos', isNew: true });
});

test('a missing disk keeps its identity, and concerns only the groups that use it', async () => {
  const world = await withDisks('n2', 'n3');
  const record = (...places: Place[]): unknown =>
    world.run({ kind: 'node.places', fence: { term: world.lab.term }, node: 'n2', places });
  record({ name: 'hdd', id: 'old', problem: { kind: 'missing', message: 'it is empty' } });
  record();
  const node = present(world.lab.state.nodes.get('n2'), 'it exists');
  expect(placeOf(node, 'hdd')?.id).toBe('old');
  expect(nodeView.facts(node, { nowMs: 0 }).find(({ title }) => title === 'Disk hdd')?.tone).toBe('bad');
  world.applyApp(library);
  await world.pass(5);
  expect(move(world, 'photos', 'n2')).toContain('orion node disk accept n2 hdd');
  expect(move(world, 'data', 'n2')).toContain('done');
});

test('a volume whose disk changes keeps running with a warning, and its holder needs space there', async () => {
  const world = await withDisks('n3');
  world.applyApp({
    services: { db: { ...mounting('data'), env: { A: 'b' } } },
    volumes: [{ name: 'data', disk: 'hdd' }],
  });
  expect(holdersIn(world, 0)).toEqual(['n3']);
  report(world, 'n3', { space: [{ disk: 'hdd', totalBytes: 9, freeBytes: 1, spareBytes: 1 }] });
  expect(holdersIn(world, 1e12)).toEqual([]);
  await world.pass(5);
  expect(world.where()).toEqual(['db@n1']);
  expect(world.status().warnings?.join()).toContain("on n1 is in the agent's directory, not on the disk hdd");
  const ask = await followerOf(world);
  report(world, 'n3', { kept: [keptOf(world)] });
  await ask('post /api/volumes/{name}/restore', '202', { body: { at: 'kept-data', as: 'old' } });
  expect(world.row('old').spec.disk).toBe('hdd');
});

test('the routes refuse bad paths, and the removal of a disk with data', async () => {
  const world = await withDisks();
  const ask = await followerOf(world);
  const post = (verb: string, outcome: string, body: object): Promise<unknown> =>
    ask(`post /api/nodes/{name}/${verb}-disk`, outcome, { path: { name: 'n1' }, body });
  for (const path of ['hdd', '/', '/var', '//etc/x', '/mnt/../etc'])
    await post('add', '422 INVALID', { disk: 'hdd', path });
  await post('add', '422 INVALID', { disk: 'default', path: '/mnt/hdd' });
  expect(await post('add', '200', { disk: 'hdd', path: '/mnt//hdd/' })).toMatchObject({
    spec: { disks: [hdd] },
  });
  await post('add', '409 CONFLICT', { disk: 'ssd', path: '/mnt/hdd/ssd' });
  report(world, 'n1', { kept: [{ ...keptOf(world), disk: 'hdd' }] });
  await post('remove', '409 CONFLICT', { disk: 'hdd' });
  report(world, 'n1', { kept: [] });
  await post('remove', '200', { disk: 'hdd' });
  await post('remove', '404 NOT_FOUND', { disk: 'hdd' });
});

test('orders list the holders on which a restore would be accepted', async () => {
  const world = await CopyWorld.with();
  const keepers = (): unknown =>
    ['n1', 'n2'].map((node) => ordersByNode(world.facts).get(node)?.groups[0]?.keepers);
  expect(keepers()).toEqual([['n2'], ['n2']]);
  world.run({ kind: 'node.schedule', name: 'n2', schedulable: false });
  expect(keepers()).toEqual([[], []]);
});

test('what a holder has kept restores the app, or one volume after a move', async () => {
  const world = await CopyWorld.with({ services: { db: mounting('data', 'photos') }, together: true });
  report(world, 'n2', { kept: [keptOf(world), keptOf(world, 'photos')] });
  const ask = await followerOf(world, { backups: { list: async () => [] } });
  const body = { at: 'kept-data' };
  const { detail } = await ask<{ detail: string }>('post /api/volumes/{name}/restore', '409 CONFLICT', {
    body,
  });
  expect(detail).toContain('orion volume move data n2');
  const name = /restore app\/(\S+)/.exec(detail)?.[1] ?? '';
  await ask('post /api/apps/{name}/volumes/restore', '202', { path: { name }, body });
  expect(world.row('photos').status.operation).toMatchObject({ to: 'n2', source: { id: 'kept-photos' } });
});

test('a node with files to reuse needs no space, and is preferred', async () => {
  const world = await withDisks();
  report(world, 'n2', { copies: [] });
  expect(holdersIn(world, 1)).toEqual([]);
  report(world, 'n3', { kept: [{ ...keptOf(world), isReusable: true }] });
  expect(holdersIn(world, 1)).toEqual(['n3']);
  world.connect('n0');
  expect(rankedTargets(['n0', 'n3'], [world.row()], world.facts)).toEqual(['n3', 'n0']);
});

test('a holder serves a large export only after a fresh copy', async () => {
  const world = await withDisks();
  const source = (meanwhile: () => unknown): Promise<unknown> =>
    holderForExport('data', {
      ...world.facts,
      propose: async (command) => world.run(command),
      wait: async () => {
        await meanwhile();
        return true;
      },
    });
  expect(await source(() => world.pass(1))).toBe('n2');
  const fail = (): unknown =>
    world.run({
      kind: 'volume.endTask',
      fence: { term: world.lab.term },
      id: world.row().status.tasks?.[0]?.id ?? '',
      error: 'no space',
    });
  expect(await source(fail)).toBeUndefined();
});
