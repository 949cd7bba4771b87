// The directories of volumes: created once, verified at each start, and removed only on request.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { buildVariablesOf } from '../../agent/sources/build-variables.ts';
import { withVolumePaths } from '../../agent/volumes/paths.ts';
import type { Workload } from '../../src/model/objects.ts';
import { until } from '../e2e/until.ts';
import { assigned, forever, isPidAlive, quick, script } from './rig.ts';
import { claim, VolumeRig } from './volume-rig.ts';

const volumes = [{ volume: 'db' }];
const appending = (mounts: Workload['volumes'] = volumes): Workload =>
  script(`require('fs').appendFileSync(process.env.ORION_VOLUME_DB + '/rows', 'x')`, {
    volumes: mounts,
    restart: 'never',
  });
const rowsOf = ({ data }: VolumeRig): string => fs.readFileSync(join(data, 'rows'), 'utf8');
const next = { ...claim, uid: 'uid-2' };

async function withData(): Promise<VolumeRig> {
  const rig = await VolumeRig.start();
  expect(await rig.create('first', appending())).toMatchObject({ reason: 'COMPLETED' });
  return rig;
}

test('a process finds its volume in a variable, and the marker is outside of it', async () => {
  const rig = await withData();
  await rig.run('second', appending());
  await rig.run('third', appending([{ volume: 'db', subPath: 'a/b' }]));
  expect(rowsOf(rig)).toBe('xx');
  expect(fs.readdirSync(rig.data, { recursive: true, encoding: 'utf8' }).toSorted()).toEqual([
    'a',
    'a/b',
    'a/b/rows',
    'rows',
  ]);
  expect(JSON.parse(fs.readFileSync(join(rig.path, 'volume.json'), 'utf8'))).toEqual({
    format: 1,
    uid: 'uid-1',
    epoch: 1,
  });
});

test('nothing starts until the cluster has recorded the creation, which is reported again to each leader and by each agent', async () => {
  const rig = await VolumeRig.start();
  const staged = join(rig.dataDir, 'volumes', '.new.db.killed');
  fs.mkdirSync(join(staged, 'data'), { recursive: true });
  for (const act of [
    () => rig.leader.desire(rig.replica('first', appending(), { ...claim, isNew: true })),
    () => rig.leader.drop(),
    () => rig.restart(),
  ]) {
    await rig.reported('created', act);
  }
  expect([fs.readdirSync(rig.data), fs.existsSync(staged)]).toEqual([[], false]);
  expect(rig.leader.statuses.filter(({ pid }) => pid !== undefined)).toEqual([]);
  await rig.run('first', appending());
  expect(rowsOf(rig)).toBe('x');
});

test.each([
  ['the whole disk is wiped', ({ dataDir }: VolumeRig) => fs.rmSync(dataDir, { recursive: true })],
  ['the marker is gone', ({ path }: VolumeRig) => fs.rmSync(join(path, 'volume.json'))],
  ['the marker is damaged', ({ path }: VolumeRig) => fs.writeFileSync(join(path, 'volume.json'), '')],
  ['the data is gone', ({ data }: VolumeRig) => fs.rmSync(data, { recursive: true })],
])('when %s, nothing starts and nothing is created', async (_, damage) => {
  const rig = await withData();
  rig.leader.desire();
  await rig.restart(() => damage(rig));
  const existed = fs.existsSync(rig.data);
  expect(await rig.run('second', appending())).toMatchObject({ reason: 'VOLUME_MISSING' });
  expect(fs.existsSync(rig.data)).toBe(existed);
});

test('nothing starts on a directory of another uid or epoch, or without a claim', async () => {
  const rig = await withData();
  expect(await rig.run('uid', appending(), next)).toMatchObject({ reason: 'VOLUME_MISSING' });
  expect(await rig.run('epoch', appending(), { ...claim, epoch: 2 })).toMatchObject({
    reason: 'VOLUME_MISSING',
  });
  expect(await rig.run('none', appending(), { ...claim, name: 'other' })).toMatchObject({
    reason: 'VOLUME_MISSING',
  });
  expect(rowsOf(rig)).toBe('x');
});

test('data that the cluster has forgotten blocks a new volume of its name, until an operator removes the marker', async () => {
  const rig = await withData();
  expect(await rig.run('blocked', appending(), { ...next, isNew: true })).toMatchObject({
    reason: 'VOLUME_MISSING',
  });
  fs.rmSync(join(rig.path, 'volume.json'));
  await rig.create('adopting', appending(), next);
  expect(rowsOf(rig)).toBe('xx');
});

test('a directory on which nothing has started does not block its name', async () => {
  const rig = await VolumeRig.start();
  await rig.reported('created', () =>
    rig.leader.desire(rig.replica('first', appending(), { ...claim, isNew: true })),
  );
  expect(await rig.create('second', appending(), next)).toMatchObject({ reason: 'COMPLETED' });
});

test('a directory on which nothing has started is kept if an operator has copied data into it', async () => {
  const rig = await VolumeRig.start();
  await rig.reported('created', () =>
    rig.leader.desire(rig.replica('first', appending(), { ...claim, isNew: true })),
  );
  fs.writeFileSync(join(rig.data, 'rows'), 'copied');
  expect(await rig.run('second', appending(), { ...next, isNew: true })).toMatchObject({
    reason: 'VOLUME_MISSING',
  });
  expect(rowsOf(rig)).toBe('copied');
});

test('the marker is no longer new when the first program starts, so no crash can leave it so', async () => {
  const rig = await VolumeRig.start();
  const copying = `const data = process.env.ORION_VOLUME_DB;
    require('fs').copyFileSync(data + '/../volume.json', data + '/rows')`;
  await rig.create('first', script(copying, { volumes, restart: 'never' }));
  expect(JSON.parse(rowsOf(rig))).toEqual({ format: 1, uid: claim.uid, epoch: 1 });
});

test('a build, which runs before the marker is verified, does not get the path of a volume', () => {
  const replica = withVolumePaths('/agent', assigned('first', appending()));
  expect(replica.workload.env).toHaveProperty('ORION_VOLUME_DB');
  expect(Object.fromEntries(buildVariablesOf(replica))).not.toHaveProperty('ORION_VOLUME_DB');
});

test('while the disk behind a link is missing, no volume is opened or created, and afterwards the data is back', async () => {
  const rig = await withData();
  const link = join(rig.dataDir, 'volumes');
  const disk = join(rig.dataDir, 'disk');
  rig.leader.desire();
  await rig.restart(() => {
    fs.renameSync(link, `${disk}.away`);
    fs.symlinkSync(disk, link);
  });
  const missing = { reason: 'VOLUME_MISSING' };
  expect(await rig.run('old', appending())).toMatchObject(missing);
  expect(await rig.run('new', appending(), { ...next, isNew: true })).toMatchObject(missing);
  expect(fs.existsSync(link)).toBe(false);
  fs.renameSync(`${disk}.away`, disk);
  await rig.run('back', appending());
  expect(rowsOf(rig)).toBe('xx');
});

test('data is removed only for its own uid, after its last replica, and links are not followed', async () => {
  const rig = await withData();
  const outside = join(rig.dataDir, 'outside');
  fs.mkdirSync(outside);
  fs.writeFileSync(join(outside, 'file'), '');
  fs.symlinkSync(outside, join(rig.data, 'link'));
  const running = rig.replica('running', script(forever, { volumes }));
  rig.leader.desire(running);
  await rig.leader.status('running', { state: 'running' });

  const deleted = [claim, next].map(({ name, uid }) => ({ name, uid }));
  await rig.reported(
    'removed',
    () => rig.leader.broadcast({ type: 'volumes.remove', volumes: deleted }),
    next.uid,
  );
  expect(rowsOf(rig)).toBe('x');

  // The name is in use again before the old replica has stopped.
  await rig.create('successor', appending(), { ...claim, uid: 'uid-3' });
  expect(rowsOf(rig)).toBe('x');
  await until(
    'the old files are gone',
    () => fs.readdirSync(join(rig.dataDir, 'volumes')).toSorted().join() === '.place.json,db',
  );
  expect([fs.readdirSync(rig.data), fs.readdirSync(outside)]).toEqual([['rows'], ['file']]);
});

test('a service waits for another one that is stopping on its volume', async () => {
  const rig = await withData();
  const slow = `process.on('SIGTERM', () => setTimeout(() => {
    require('fs').appendFileSync(process.env.ORION_VOLUME_DB + '/rows', 'last');
    process.exit();
  }, 500));
  require('fs').writeFileSync(process.env.ORION_VOLUME_DB + '/up', ''); ${forever}`;
  rig.leader.desire(rig.replica('old', script(slow, { volumes })));
  await until('the old one handles signals', () => fs.existsSync(join(rig.data, 'up')));
  await rig.run('renamed', appending());
  expect(rowsOf(rig)).toBe('xlastx');
});

test('a replica stops as soon as its disk has a fault, without waiting for a poll', async () => {
  const rig = await VolumeRig.start({ timing: { ...quick, volumeOrdersMs: 100, adoptedPollMs: 3_600_000 } });
  const order = (version: number, everySeconds: number): void => {
    const volume = { ...claim, isCopied: false, exclude: [], keepBeforeRollout: 0 };
    const limits = { everySeconds, pauseSeconds: 1, megabytesPerSecond: 1 };
    const groups = [{ owner: rig.nodeId, volumes: [volume], holders: [], copyTasks: [], ...limits }];
    rig.order({
      type: 'volumes.orders',
      version: { epoch: 0, term: 1, version },
      wallMs: Date.now(),
      groups,
      discard: [],
    });
  };
  await rig.create('first', appending());
  order(1_000, 60);
  rig.leader.desire(rig.replica('long', script(forever, { volumes })));
  const { pid = 0 } = await rig.leader.status('long', { state: 'running' });
  fs.renameSync(join(rig.dataDir, 'volumes'), join(rig.dataDir, 'unmounted'));
  order(1_001, 30); // New orders cause a review.
  await until('the replica has stopped', () => !isPidAlive(pid));
});
