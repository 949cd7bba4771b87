// `restartWith`: when a member of an app is restarted with its dependencies, and when it is not.

import { expect, test } from 'vitest';
import { applyingApp, AppWorld, type Members } from './app-world.ts';

const after = (...names: string[]): object => ({ dependsOn: names, restartWith: names });

const shop = (changes: Members = {}): Members => ({
  db: { ...changes['db'] },
  api: { ...after('db'), ...changes['api'] },
  front: { ...after('api', 'db'), ...changes['front'] },
  worker: { dependsOn: ['api'] },
});

/** `starts` returns the services of the replicas that were created since the app was complete. */
async function running(members = shop()): Promise<{ world: AppWorld; starts: () => string[] }> {
  const world = new AppWorld();
  await world.deployApp(members);
  const count = world.created.length;
  return { world, starts: () => world.created.slice(count).map((one) => one.replace(/@.*/, '')) };
}

const updated = { args: ['2'] };

test.each([
  ['api', { api: updated }, ['api', 'front']],
  ['db', { db: updated }, ['db', 'api', 'front']],
  ['front', { front: updated }, ['front']],
  ['api and front', { api: updated, front: updated }, ['api', 'front']],
  ['db and api', { db: updated, api: updated }, ['db', 'api', 'front']],
  ['db and front', { db: updated, front: updated }, ['db', 'api', 'front']],
  ['the replicas of api', { api: { replicas: 2 } }, ['api']],
])('an update of %s starts each affected service once, in order', async (_what, changes, expected) => {
  const { world, starts } = await running();
  await world.deployApp(shop(changes));
  expect(starts()).toEqual(expected);
});

test('a restart counts, but a dependent waits until its dependency is ready', async () => {
  const { world, starts } = await running();
  world.readiness = ({ spec }) => spec.service !== 'api' || spec.revision === 1;
  await world.submit({ kind: 'service.restart', name: 'api' });
  expect(starts()).toEqual(['api']);
  world.readiness = () => true;
  await world.settle();
  expect(starts()).toEqual(['api', 'front']);
});

test.each([
  ['keeps the replica', {}, ['api']],
  ['replaces the replica', { strategy: 'recreate' }, ['api', 'api', 'front']],
])('a revert that %s', async (_what, strategy, expected) => {
  const rollout = { ...strategy, onFailure: 'revert' };
  const { world, starts } = await running(shop({ api: { rollout } }));
  world.readiness = ({ spec }) => spec.workload.args.length === 0;
  await world.deployApp(shop({ api: { rollout, ...updated } }));
  await world.submit({ kind: 'service.rollout', name: 'api', action: 'abort' });
  expect(world.condition('api', 'Progressing')).toMatch(/Reverted/);
  expect(starts()).toEqual(expected);
});

test('a stopped dependent stays stopped, and a move restarts nothing twice', async () => {
  const { world, starts } = await running();
  await world.submit({ kind: 'node.drain', name: 'n1' });
  expect(starts().toSorted()).toEqual(['api', 'db', 'front', 'worker']);
  await world.submit({ kind: 'service.stop', name: 'front' });
  await world.submit({ kind: 'service.restart', name: 'api' });
  expect(world.lab.service('front').status.revision).toBe(1);
});

test.each([
  [{ restartWith: 'db' }, true],
  [after('db'), false],
])('%j with together: %s is refused', async (api, together) => {
  const { world } = await running({ db: {} });
  const result = await world.submit(applyingApp({ db: {}, api }, { together }));
  expect(JSON.stringify(result)).toContain('spec.services[1].restartWith[0]');
});
