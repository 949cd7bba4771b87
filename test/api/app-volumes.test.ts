// The routes for all volumes of an app: which entries form a moment, and which moment a restore takes.

import { expect, test } from 'vitest';
import type { Volume } from '../../src/model/objects.ts';
import type { AppHistory, AppRestoreStarted, AppWork } from '../../src/model/volumes/history-schema.ts';
import { BackupWorld } from '../control/backup-world.ts';
import { CopyWorld, mounting } from '../control/copy-world.ts';
import { followerOf } from './volume-follower.ts';

const history = 'get /api/apps/{name}/volumes/history';
const restore = 'post /api/apps/{name}/volumes/restore';
const path = { name: 'shop' };

const day = (number: number): string => `2001-01-0${number}T12:00:00.500Z`;

/** Both volumes have backups of the days 1 and 2, and `data` one of day 3. Their ids begin with a and b. */
const list = async ({ metadata: { name, uid } }: Volume) =>
  ({ data: [3, 2, 1], files: [2, 1] })[name]?.map((n) => ({
    snapshot: `${name === 'data' ? 'a' : 'b'}000000${n}`,
    time: day(n),
    target: 'nas',
    uid,
    isSuccessor: false,
    reader: 'n1',
  })) ?? [];

async function started(together = true, more: readonly string[] = [], cache = true) {
  const services = { db: mounting('data'), web: mounting('files', 'cache', ...more) };
  const world = await CopyWorld.with({
    together,
    services,
    volumes: [{ name: 'cache', copies: 0, cache }],
  });
  return { world, ask: await followerOf(world, { backups: { list } }) };
}

test('the history has a row for each moment, with the volumes that it lacks', async () => {
  const { ask } = await started();
  expect((await ask<AppHistory>(history, '200', { path })).moments).toMatchObject([
    { id: expect.stringMatching(/^copy-/), lacks: ['cache'], isComplete: true },
    { id: 'a0000003', lacks: ['cache', 'files'], isComplete: false },
    { id: 'a0000002', lacks: ['cache'], isComplete: true },
    { id: 'a0000001', entries: { files: { id: 'b0000001' } } },
  ]);
  await ask(history, '404 NOT_FOUND', { path: { name: 'other' } });
});

test.each([
  [undefined, '2'],
  [day(3), '2'],
  ['b0000001', '1'],
])('a restore at %s is one operation on the set of day %s', async (at, n) => {
  const { world, ask } = await started();
  const { work } = await ask<AppRestoreStarted>(restore, '202', { path, body: { at } });
  expect(['data', 'files', 'cache'].map((name) => world.row(name).status.operation)).toMatchObject([
    { id: work[0]?.id, source: { snapshot: `a000000${n}` } },
    { id: work[0]?.id, source: { snapshot: `b000000${n}` } },
    undefined,
  ]);
});

test('an incomplete moment is refused, and a copy on another node is not held up by a cache', async () => {
  const { world, ask } = await started();
  expect(await ask(restore, '409 CONFLICT', { path, body: { at: 'a0000003' } })).toMatchObject({
    detail: expect.stringContaining('`orion volume restore app/shop --at a0000002`'),
  });
  const [copy] = (await ask<AppHistory>(history, '200', { path })).moments;
  await ask(restore, '202', { path, body: { at: copy?.id } });
  expect(world.row('files').status.operation).toMatchObject({ to: world.status().holders?.[0] });
});

test.each([
  [false, 'up', '409 CONFLICT'],
  [true, 'lost', '202'],
  [false, 'lost', '409 CONFLICT'],
] as const)('a copy lacks a volume with cache: %s, whose node is %s: %s', async (cache, node, response) => {
  const { world, ask } = await started(true, [], cache);
  if (node === 'lost') world.kill('n1');
  await world.pass(20);
  const [copy] = (await ask<AppHistory>(history, '200', { path })).moments;
  await ask(restore, response, { path, body: { at: copy?.id } });
  expect(world.row('files').status.operation !== undefined).toBe(response === '202');
});

test.each([
  ['keeps its data on a node that is up', [], { phase: 'ready', node: 'n1' }],
  ['waits for a failover to its copy', ['n1'], { phase: 'ready', node: 'n2' }],
  ['does not start empty without its node and its copy', ['n1', 'holder'], { phase: 'ready', node: 'n1' }],
])('a volume without backups needs consent, and %s', async (_name, lost, status) => {
  const { world, ask } = await started(true, ['redis']);
  const [holder = ''] = world.copies('redis');
  if (lost.includes('holder')) world.wipe(holder);
  for (const node of lost) world.kill(node === 'holder' ? holder : node);
  await world.pass(90);
  await ask(restore, '409 CONFLICT', { path });
  const { work, moment } = await ask<AppRestoreStarted>(restore, '202', { path, body: { partial: true } });
  expect(moment).toMatchObject({ id: 'a0000002', lacks: ['cache', 'redis'], isPartial: true });
  const step = { name: 'data', id: work[0]?.id ?? '', fence: { term: world.lab.term } };
  world.run({ kind: 'volume.stop', ...step });
  await world.pass(3);
  expect(world.run({ kind: 'volume.commit', ...step, generations: {} })).toEqual({ kind: 'done' });
  expect(world.row('files').status.origin?.kind).toBe('staged');
  if (lost.length === 1) expect(world.failOver({}, 'redis')).toBeUndefined();
  expect(world.row('redis').status).toMatchObject(status);
});

test('a backup from before a volume was added needs consent, and leaves that volume alone', async () => {
  const { world } = await started(true, ['added']);
  const listWithAdded = async (volume: Volume) =>
    volume.metadata.name === 'added'
      ? (await list(world.row('files')))
          .slice(0, 1)
          .map((one) => Object.assign(one, { snapshot: 'c0000002' }))
      : list(volume);
  const ask = await followerOf(world, { backups: { list: listWithAdded } });
  expect((await ask<AppHistory>(history, '200', { path })).moments.slice(1)).toMatchObject([
    { id: 'a0000003', isComplete: false, isPartial: false },
    { lacks: ['cache'], isComplete: true },
    { id: 'a0000001', lacks: ['added', 'cache'], isPartial: true },
  ]);
  await ask(restore, '409 CONFLICT', { path, body: { at: day(1) } });
  expect(await ask(restore, '409 CONFLICT', { path, body: { at: day(1), partial: true } })).toMatchObject({
    detail: expect.stringContaining('--at a0000001'),
  });
  await ask(restore, '202', { path, body: { at: 'a0000001', partial: true } });
  expect(['added', 'files'].map((name) => world.row(name).status.operation?.source)).toMatchObject([
    undefined,
    { snapshot: 'b0000001' },
  ]);
});

test('an app without `together` is restored group by group', async () => {
  const { ask } = await started(false);
  await ask(restore, '422 INVALID', { path });
  expect(await ask(restore, '202', { path, body: { group: 'data' } })).toMatchObject({
    moment: { id: 'a0000003' },
  });
});

test('an app of a new cluster is restored before it has services', async () => {
  const world = await CopyWorld.with({
    services: {},
    volumes: [{ name: 'data' }, { name: 'files' }, { name: 'other' }],
  });
  const ask = await followerOf(world, { backups: { list } });
  expect(await ask(restore, '202', { path })).toMatchObject({ moment: { id: 'a0000002', lacks: [] } });
});

test('the backups of an app begin together or not at all', async () => {
  const backups = await BackupWorld.with({ data: {}, files: {}, cache: { backup: 'off' } });
  const ask = await followerOf(backups.world);
  const backup = 'post /api/apps/{name}/volumes/backup';
  backups.request('backup', 'files');
  await ask(backup, '409 CONFLICT', { path });
  expect(backups.world.status().tasks).toBeUndefined();
  await backups.pass(4);
  expect(await ask<AppWork>(backup, '202', { path })).toMatchObject({
    work: [{ volume: 'data' }, { volume: 'files' }],
    skipped: ['cache'],
  });
  await ask('post /api/apps/{name}/volumes/test', '202', { path });
});

test('a partial restore does not empty a library that its node still has', async () => {
  const { world, ask } = await started(true, [], false);
  world.disk('n1').directories.delete('data');
  await world.pass(5);
  await ask(restore, '202', { path, body: { partial: true } });
  expect(world.row('data').status.operation).toMatchObject({ isOwnerOutdated: true });
  expect(world.row('data').status.operation?.emptied).toBeUndefined();
});
