// `dependsOn`: which services wait at their first start, and which manifests are refused for it.

import { expect, test } from 'vitest';
import type { ServiceSpec } from '../../src/model/objects.ts';
import { applying } from '../state/lab.ts';
import { like } from '../wording.ts';
import { World } from './world.ts';

async function worldWith(services: Record<string, Partial<ServiceSpec>>): Promise<World> {
  const world = new World();
  world.control.start(1);
  world.connect('a');
  world.run(applying('shop', services));
  await world.settle();
  return world;
}

test('the first replicas wait until the dependency is ready, and later nothing does', async () => {
  const world = new World();
  let isReady = false;
  world.readiness = ({ spec }) => (spec.service === 'db' ? isReady : undefined);
  world.control.start(1);
  world.connect('a');
  world.run(applying('shop', { web: { dependsOn: ['db'], replicas: 2 }, db: {} }));
  await world.settle();
  expect(world.replicas('db')).toEqual(['0@a']);
  expect(world.replicas('web')).toEqual([]);
  expect(world.condition('web', 'Progressing')).toContain('wait for the service db');
  isReady = true;
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@a', '1@a']);
  isReady = false;
  world.run({ kind: 'service.restart', name: 'web' });
  await world.settle();
  expect(world.condition('web', 'Progressing')).toMatch(/^True Complete/);
});

test('a job that completed is available to those that wait for it', async () => {
  const world = new World();
  world.control.start(1);
  world.connect('a');
  world.run(applying('shop', { web: { dependsOn: ['import'] }, import: { restart: 'never' } }));
  while (world.replicas('import').length === 0 || world.agent('a')) await world.commit();
  expect(world.replicas('web')).toEqual([]);
  const [job] = world.running('import');
  world.run(world.lab.reporting(job!.metadata.name, 'exited', { reason: 'COMPLETED' }));
  world.processesOf('a').clear();
  await world.settle();
  expect(world.replicas('web')).toEqual(['0@a']);
});

test.each([
  [{ web: { dependsOn: ['web'] } }, like('"web" … wait for each other')],
  [
    { a: { dependsOn: ['b'] }, b: { dependsOn: ['c'] }, c: { dependsOn: ['a'] } },
    like('"b" … wait for each other'),
  ],
  [{ web: { dependsOn: ['none'] } }, like('… no service "none" … apply it …')],
])('%j is refused', async (services, message) => {
  const world = await worldWith({});
  const result = world.run(applying('shop', services));
  expect(result).toMatchObject({ kind: 'refused', code: 'INVALID' });
  expect(result.kind === 'refused' && result.issues[0]).toEqual({
    path: 'spec.services[0].dependsOn[0]',
    message,
  });
});

test('a circle over two applies is refused, too', async () => {
  const world = await worldWith({ db: {}, web: { dependsOn: ['db'] } });
  const result = world.run(applying('shop', { db: { dependsOn: ['web'] } }));
  expect(result.kind === 'refused' && result.issues[0]?.message).toContain('wait for each other');
});
