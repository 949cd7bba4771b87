// One writer for each service or job on a volume without `manyWriters`.

import { expect, test } from 'vitest';
import type { CommandResult } from '../../src/model/command.ts';
import { CopyWorld, mounting } from './copy-world.ts';
import { mount } from './data-world.ts';

const db = mounting('data');
const allowed = [{ name: 'data', manyWriters: true }];
const scale = { min: 1, max: 3, cpu: 50 };
const refusal = { kind: 'refused', code: 'CONFLICT', message: expect.stringContaining('manyWriters: true') };

const scaleTo = (world: CopyWorld, replicas: number): CommandResult =>
  world.run({ kind: 'service.scale', name: 'db', replicas });

test.each([
  ['services[0].replicas', { services: { db: { ...db, replicas: 2 } } }],
  ['services[0].scale.max', { services: { db: { ...db, scale } } }],
  ['jobs[0].parallel', { services: {}, jobs: { dump: { ...db, parallel: 2 } } }],
  ['jobs[0].overlap', { services: {}, jobs: { dump: { ...db, overlap: 'allow', schedule: '0 3 * * *' } } }],
])('%s needs manyWriters, which then cannot be removed', async (path, app) => {
  const world = await CopyWorld.with({ services: {} });
  expect(world.applyApp(app)).toMatchObject({ ...refusal, issues: [{ path: `spec.${path}` }] });
  expect(world.applyApp({ ...app, volumes: allowed }).kind).toBe('applied');
  expect(world.applyApp({ ...app, volumes: [{ name: 'data' }] })).toMatchObject(refusal);
  expect(world.applyApp({ ...app, prune: true })).toMatchObject(refusal);
});

test('readers and other services share a volume, but neither a scale nor a new mount adds a writer', async () => {
  const world = await CopyWorld.with({ services: { db, web: { replicas: 2 } } });
  expect(scaleTo(world, 2)).toMatchObject(refusal);
  expect(world.applyApp({ services: { web: { ...db, replicas: 2 } } })).toMatchObject(refusal);
  const reading = { replicas: 2, mounts: [{ volume: 'data', target: '/data', readOnly: true }] };
  expect(world.applyApp({ services: { db, web: reading, worker: db } }).kind).toBe('applied');
});

test('an undo to several writers is refused, and a revert goes back to one', async () => {
  const world = await CopyWorld.with({ services: { db } });
  world.applyApp({ services: { db: { replicas: 3, image: 'missing' } } });
  expect(world.run({ kind: 'service.undo', name: 'db' })).toMatchObject(refusal);
  expect(world.run({ kind: 'service.rollout', name: 'db', action: 'abort' }).kind).toBe('object');
  await world.pass(5);
  expect(world.where()).toEqual(['db@n1']);
});

test.each([
  [undefined, 1],
  [allowed, 2],
])('runs of a job take turns on a volume: %j', async (volumes, count) => {
  const world = await CopyWorld.with({ services: {} });
  world.applyApp({ services: {}, jobs: { dump: db }, ...(volumes && { volumes }) });
  for (const _run of [1, 2]) world.run({ kind: 'job.run', name: 'dump' });
  await world.pass(4);
  const running = world.running('job/dump');
  expect(running).toHaveLength(count);
  for (const { metadata } of running)
    world.run(world.lab.reporting(metadata.name, 'exited', { reason: 'COMPLETED', exitCode: 0 }));
  await world.pass(3);
  expect(world.running('job/dump')).toHaveLength(2 - count);
});

test('a scale puts no second replica on a directory of a node', async () => {
  const world = await CopyWorld.with({ services: { db: { mounts: [mount] } } });
  expect(scaleTo(world, 4)).toMatchObject({
    code: 'CONFLICT',
    message: expect.stringContaining(mount.source),
  });
  expect(scaleTo(world, 3).kind).toBe('object');
});
