// Conversions of an app's directories into volumes, with the real state and controllers.

import { expect, test } from 'vitest';
import type { CommandResult } from '../../src/model/command.ts';
import { imageVolumeNameOf } from '../../src/model/services/image-volumes.ts';
import type { Converted } from '../../src/model/volumes/conversion-schema.ts';
import { adoptedLabel, usesOriginalLabel } from '../../src/model/volumes/conversion.ts';
import { applyingApp, type Members } from './app-world.ts';
import { OperationWorld } from './operation-world.ts';

const shop = (version: string, db: object = {}): Members => ({
  db: { env: { VERSION: version }, mounts: [{ source: '/srv/shop/db', target: '/db' }], ...db },
  web: {
    mounts: [
      { source: '/srv/shop/db/dumps', target: '/dumps' },
      { source: '/etc/localtime', target: '/etc/localtime', readOnly: true },
    ],
  },
});

const data: Converted = { volume: 'data', source: { kind: 'path', path: '/srv/shop/db' } };

const running = (members = shop('1')): Promise<OperationWorld> =>
  OperationWorld.with(members, { together: true });

const begin = (world: OperationWorld, volumes = [data], to = 'n1'): CommandResult =>
  world.run({ kind: 'volume.convert', id: `op-${world.lab.log.length}`, app: 'shop', to, volumes });

async function convert(world: OperationWorld, volumes = [data]): Promise<void> {
  expect(begin(world, volumes)).toEqual({ kind: 'done' });
  await world.complete();
  await world.complete();
  await world.settle();
}

/** What the processes of a service mount. */
const mountsOf = (world: OperationWorld, name: string): unknown[] =>
  world.running(name).flatMap(
    ({
      spec: {
        workload: { volumes = [], mounts = [] },
      },
    }) => [volumes, mounts.map(({ source }) => source)].flat(),
  );

test('a path shows its volume until it gets its original back, and follows its project', async () => {
  const world = await running();
  await convert(world);
  const viewAfter = (view: 'volume' | 'original', moved = {}): unknown => {
    expect(world.run({ kind: 'volume.showPaths', app: 'shop', view, moved })).toEqual({ kind: 'done' });
    return world.volume().original?.view;
  };
  expect(world.volume().original?.view).toBe('volume');
  expect([viewAfter('original'), viewAfter('volume'), viewAfter('original')]).toEqual([
    'original',
    'volume',
    'original',
  ]);
  expect(viewAfter('volume', { data: '/srv/moved/db' })).toBe('volume');
  expect(world.volume().original?.source).toEqual({ kind: 'path', path: '/srv/moved/db' });
});

test('the app runs during the copy, is stopped for the last one, and starts on the volume', async () => {
  const world = await running();
  expect(begin(world)).toEqual({ kind: 'done' });
  await world.pass(3);
  expect(world.where()).toEqual(['db@n1', 'web@n1']);
  await world.complete();
  await world.pass(3);
  expect([world.volume().operation?.step, world.where()]).toEqual(['finishing', []]);
  await world.complete();
  await world.settle();
  expect(world.where()).toEqual(['db@n1', 'web@n1']);
  expect(mountsOf(world, 'db')).toEqual([{ volume: 'data', target: '/db' }]);
  expect(mountsOf(world, 'web')).toEqual([
    { volume: 'data', subPath: 'dumps', target: '/dumps' },
    '/etc/localtime',
  ]);
  expect(world.lab.service('db').status.bindings).toBeUndefined();
  expect(world.volume()).toMatchObject({ phase: 'ready', node: 'n1', original: { app: 'shop', node: 'n1' } });
});

test('an original has its marks', async () => {
  const world = await OperationWorld.with(shop('1'), { together: true });
  begin(world);
  await world.complete();
  await world.pass(3);
  world.report({ marks: { inode: 'a' } });
  await world.react();
  expect([world.volume().phase, world.volume().original?.marks]).toEqual(['ready', { inode: 'a' }]);
});

test.each(['preparing', 'finishing'])(
  'after a failure while %s, the app runs on its originals',
  async (step) => {
    const world = await running();
    begin(world);
    if (step === 'finishing') await world.complete();
    world.report({ error: 'the disk is full' });
    await world.react();
    await world.settle();
    expect(world.volume()).toMatchObject({ phase: 'pending', results: [{ error: 'the disk is full' }] });
    expect(mountsOf(world, 'db')).toEqual(['/srv/shop/db']);
    await convert(world);
    expect(mountsOf(world, 'db')).toEqual([{ volume: 'data', target: '/db' }]);
  },
);

test('no undo returns to the original, and a manifest does so only with a label', async () => {
  const world = await running();
  await world.deployApp(shop('2'), { together: true });
  await convert(world);
  expect(world.run({ kind: 'service.undo', name: 'db' }).kind).toBe('object');
  await world.settle();
  expect(world.running('db')[0]?.spec.workload.env).toMatchObject({ VERSION: '1' });
  expect(mountsOf(world, 'db')).toEqual([{ volume: 'data', target: '/db' }]);
  expect(world.run(applyingApp(shop('3')))).toMatchObject({
    code: 'CONFLICT',
    message: expect.stringMatching(/\/srv\/shop\/db/),
  });
  const labels = { [usesOriginalLabel]: 'true' };
  expect(world.run(applyingApp({ ...shop('3', { labels }), web: {} })).kind).toBe('applied');
});

test('a mount above an original shows the volume in its place', async () => {
  const parent = { mounts: [{ source: '/srv/shop', target: '/all', readOnly: true }] };
  const world = await running();
  world.run(applyingApp({ ...shop('1'), viewer: parent }));
  await convert(world);
  expect(world.lab.service('viewer').spec.volumes).toEqual([
    { volume: 'data', target: '/all/db', readOnly: true },
  ]);
});

test('a revision that is applied during the copy is converted, too', async () => {
  const world = await running();
  begin(world);
  await world.deployApp(shop('2'), { together: true });
  await world.complete();
  await world.complete();
  await world.settle();
  expect(mountsOf(world, 'db')).toEqual([{ volume: 'data', target: '/db' }]);
});

test('files and the volumes of images are converted, and replicas that shared a directory share the volume', async () => {
  const cache = { image: 'volume:1', mounts: [{ source: '/srv/state.db', target: '/state.db' }] };
  const world = await running({ ...shop('1', { replicas: 2 }), cache });
  const volume = imageVolumeNameOf('cache', '/var/db');
  await convert(world, [
    data,
    { volume: 'state', source: { kind: 'path', path: '/srv/state.db' }, isFile: true },
    { volume, source: { kind: 'image', service: 'cache', path: '/var/db' } },
  ]);
  expect(mountsOf(world, 'cache')).toEqual([
    { volume: 'state', subPath: 'state.db', target: '/state.db' },
    expect.objectContaining({ volume, target: '/var/db' }),
  ]);
  expect(world.lab.state.table('volume').get('data')?.spec.manyWriters).toBe(true);
  expect(world.running('db')).toHaveLength(2);
});

test('the first replicas on converted data keep no further copy of it, and later ones do', async () => {
  const world = await running({ other: {} });
  await convert(world);
  const keeps = async (version: string): Promise<boolean> => {
    const db = { env: { VERSION: version }, mounts: [{ volume: 'data', target: '/db' }] };
    await world.pass(1);
    await world.deployApp({ other: {}, db }, { together: true });
    return world.running('db')[0]?.spec.keep !== undefined;
  };
  expect([await keeps('1'), await keeps('2')]).toEqual([false, true]);
});

test('it is refused for another node, during another conversion, and for a volume with data', async () => {
  const world = await running();
  const other: Converted = { volume: 'other', source: { kind: 'docker', volume: 'shop_other' } };
  expect(begin(world, [data], 'n2')).toMatchObject({
    code: 'CONFLICT',
    message: expect.stringMatching(/data on n1/),
  });
  expect([...world.lab.state.table('volume').values()]).toEqual([]);
  begin(world);
  expect(begin(world, [other])).toMatchObject({
    code: 'CONFLICT',
    message: expect.stringMatching(/has not ended/),
  });
  await world.complete();
  await world.complete();
  expect(begin(world)).toMatchObject({
    code: 'CONFLICT',
    message: expect.stringMatching(/has data already/),
  });
});

const rows: Converted = { volume: 'data', source: { kind: 'docker', volume: 'shop_rows' } };
const onVolume: Members = { db: { mounts: [{ volume: 'data', target: '/db' }] } };

/** The data of an app that does not exist yet is in a volume, as after a killed `orion start`. */
async function converted(one: Converted): Promise<OperationWorld> {
  const world = await running();
  world.run({ kind: 'app.delete', name: 'shop' });
  await world.settle();
  await convert(world, [one]);
  return world;
}

test('a volume is filled again until its app has worked on it', async () => {
  const world = await converted(rows);
  const stages = [world.volume().original?.stage];
  await convert(world, [rows]);
  expect(world.volume().epoch).toBe(2);

  world.run(applyingApp(onVolume, { together: true }));
  stages.push(world.volume().original?.stage);
  expect(begin(world, [rows])).toMatchObject({ code: 'CONFLICT' });
  world.run({ kind: 'app.delete', name: 'shop' });
  await world.settle();
  stages.push(world.volume().original?.stage);
  await convert(world, [rows]);

  await world.deployApp(onVolume, { together: true });
  world.run({ kind: 'app.delete', name: 'shop' });
  await world.settle();
  expect([...stages, world.volume().original?.stage]).toEqual(['copied', 'tried', 'tried', undefined]);
  expect(begin(world, [rows])).toMatchObject({ message: expect.stringMatching(/has data already/) });
});

test('an app that has stayed for long keeps its data, although it has never been ready', async () => {
  const world = await converted(rows);
  world.run(applyingApp(onVolume, { together: true }));
  world.lab.time += 3_600_000;
  expect(world.volume().original?.stage).toBe('tried');
  world.run({ kind: 'app.delete', name: 'shop' });
  await world.settle();
  expect(begin(world, [rows])).toMatchObject({ message: expect.stringMatching(/has data already/) });
});

test.each([
  ['keeps its data', {}, undefined],
  ['may return to Compose during its adoption', { [adoptedLabel]: 'n1' }, 'tried'],
])('an app of which only one service has been ready %s', async (_, labels, stage) => {
  const world = await converted(rows);
  world.crashes = ({ spec }) => spec.service === 'web';
  await world.deployApp({ db: { ...onVolume['db'], labels }, web: { labels } }, { together: true });
  const results = ['db', 'web'].map((name) => world.lab.state.revisionsOf(name)[0]?.result === 'complete');
  expect(results).toEqual([true, false]);
  expect(world.volume().original?.stage).toBe(stage);
});

test('a first copy goes on if its volume is created meanwhile, as on the peers of release 0.5.0', async () => {
  const world = await running();
  world.run(applyingApp(onVolume, { together: true }));
  expect(begin(world, [rows])).toEqual({ kind: 'done' });
  const { uid = '' } = world.lab.state.table('volume').get('data')?.metadata ?? {};
  const created = [{ name: 'data', uid, epoch: world.volume().epoch }];
  world.run({ kind: 'volume.report', fence: world.lab.fence, node: 'n1', created, removed: [] });
  expect(world.volume().phase).toBe('ready');
  await world.complete();
  await world.complete();
  expect(world.volume().original?.source).toEqual(rows.source);
});

test('a second copy ends without a change if an app mounts the volume meanwhile', async () => {
  const world = await converted(rows);
  expect(begin(world, [rows])).toEqual({ kind: 'done' });
  await world.deployApp(onVolume, { together: true });
  await world.complete();
  expect(world.volume()).toMatchObject({ epoch: 1, results: [{ error: expect.stringMatching(/has data/) }] });
});

test('a path that gets the files of its volume back may fill it again, until a user imports other data', async () => {
  const world = await running();
  await convert(world);
  expect(world.volume().original?.stage).toBeUndefined();
  world.run({ kind: 'app.delete', name: 'shop' });
  await world.settle();
  expect(world.volume().original?.stage).toBe('returned');
  world.begin({
    operation: 'import',
    name: 'data',
    to: 'n1',
    sources: { data: { kind: 'path', path: '/other' } },
  });
  await world.complete();
  expect([world.volume().epoch, world.volume().original?.stage]).toEqual([2, undefined]);
});
