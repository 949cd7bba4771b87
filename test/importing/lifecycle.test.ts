// How imported services are replaced and restarted, also those that an earlier release imported.

import { expect, test } from 'vitest';
import type { Cluster } from '../../src/importing/compose/translate/app.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { dataFactsOf } from '../../src/model/data-facts.ts';
import { importLabel } from '../../src/model/import-label.ts';
import { oldestLevel, supportedLevel } from '../../src/model/level.ts';
import { AppWorld } from '../control/app-world.ts';
import { DataWorld } from '../control/data-world.ts';
import { drained } from '../control/world.ts';
import { Lab, newState } from '../state/lab.ts';
import { appOf } from './compose-app.ts';

const order = (value: string, replicas = 1): object => ({
  deploy: { replicas, update_config: { order: value } },
});

test.each([
  [{}, { strategy: 'recreate' }],
  [order('stop-first'), { strategy: 'recreate' }],
  [order('start-first'), undefined],
  [{ scale: 2 }, undefined],
  [
    { deploy: { update_config: { failure_action: 'rollback' } } },
    { strategy: 'recreate', onFailure: 'revert' },
  ],
  [{ deploy: { update_config: { failure_action: 'continue' } } }, { strategy: 'recreate' }],
  [order('stop-first', 2), { surge: 0, unavailable: 1 }],
  [{ healthcheck: { test: 'true', start_period: '10m' } }, { strategy: 'recreate', deadlineSeconds: 900 }],
])('%j gets the rollout %j', (web, rollout) => {
  expect(appOf({ web }).service('web').rollout).toEqual(rollout);
});

test('an unknown order is an error, and one that cannot apply gets a comment', () => {
  expect(() => appOf({ web: order('first') })).toThrow(/write stop-first or start-first/);
  const { summary } = appOf({ web: { ...order('start-first'), network_mode: 'host' } });
  expect(summary).toContainEqual(expect.stringContaining('stops it first'));
});

test.each([
  [{}, 'on-failure'],
  [{ restart: 'no' }, 'on-failure'],
  [{ restart: 'on-failure:3' }, 'on-failure'],
  [{ restart: 'unless-stopped' }, 'always'],
  [{ deploy: { restart_policy: { condition: 'any' } } }, 'always'],
  [{ deploy: { restart_policy: { delay: '5s' } } }, 'always'],
])('%j gets restart: %s', (web, restart) => {
  expect(appOf({ web }).service('web').restart).toBe(restart);
});

test.each([
  [{ depends_on: { db: { condition: 'service_started', restart: true } } }, ['app-db']],
  [{ links: ['db'] }, ['app-db']],
  [{ links: ['db'], depends_on: { db: { condition: 'service_started', restart: false } } }, undefined],
  [{ depends_on: ['db'] }, undefined],
])('%j gets restartWith: %j', (web, restartWith) => {
  expect(appOf({ db: {}, web }).service('web').restartWith).toEqual(restartWith);
});

/** Imports the services as `orion start` does, and returns what happened to each. */
async function start(
  world: DataWorld,
  services: Readonly<Record<string, object>>,
  env: Readonly<Record<string, string>> = {},
): Promise<unknown> {
  const { state } = world.lab;
  const cluster: Cluster = {
    isSecure: false,
    settings: new Set(),
    volumes: new Set(),
    mountSources: new Set(),
    localNodes: { kind: 'none' },
    data: dataFactsOf({ voters: 1, services: [...state.services.values()], volumes: [] }),
  };
  const { manifest } = appOf(services, {}, cluster);
  const labelled = manifest.services.map((one) =>
    Object.assign({}, one, {
      labels: { ...one.labels, [importLabel]: 'here' },
      spec: { ...one.spec, env: { ...one.spec.env, ...env } },
    }),
  );
  const manifests = [{ ...manifest, services: labelled }];
  const result = world.run({ kind: 'manifest.apply', manifests, prune: false });
  await world.settle();
  return result.kind === 'applied' ? result.changes.map(({ action }) => action) : result;
}

test('with restart: "no", a failed program stays ended', async () => {
  const world = new DataWorld();
  await start(world, { web: { restart: 'no' } });
  const { metadata, spec } = world.rows('app-web')[0]!;
  world.processesOf(spec.node).delete(metadata.name);
  world.run(world.lab.reporting(metadata.name, 'failed', { reason: 'CRASHED', exitCode: 1 }));
  await world.pullPlug(spec.node);
  expect(world.rows('app-web')).toMatchObject([{ status: { state: 'failed' } }]);
  expect(world.condition('app-web', 'Progressing')).toMatch(/^False ReplicaFailed/);
});

test('a restart policy that the user writes is a change', async () => {
  const world = new DataWorld();
  await start(world, { web: { restart: 'always' } });
  expect(await start(world, { web: { restart: 'on-failure' } })).toEqual(['updated']);
  expect(world.lab.service('app-web').spec.restart).toBe('on-failure');
});

test('a restart stops a project first, and leaves it unchanged', async () => {
  const world = new DataWorld();
  await start(world, { web: {} });
  world.isPrepared = () => false;
  world.run({ kind: 'service.restart', name: 'app-web' });
  await world.settle();
  expect(world.running('app-web').map(({ spec }) => spec.revision)).toEqual([1]);
  expect(await start(world, { web: {} })).toEqual(['unchanged']);
});

test('after the loss of a node, a service that has completed stays ended, and one that was stopped runs again', async () => {
  const world = new DataWorld();
  await start(world, { seed: {}, web: {} });
  const [seed, web] = ['app-seed', 'app-web'].map((name) => world.rows(name)[0]!);
  const { node } = web!.spec;
  const reports = [
    [seed!, 'COMPLETED'],
    [web!, 'STOPPED'],
  ] as const;
  world.run({
    kind: 'assignment.report',
    fence: world.lab.fence,
    node,
    reports: reports.map(([{ metadata }, reason]) => ({
      assignmentId: metadata.name,
      sequence: 1e9,
      state: 'exited',
      reason,
      exitCode: 0,
      ports: {},
      restarts: 0,
    })),
  });
  await world.pullPlug(node);
  expect(world.rows('app-seed').map(({ metadata }) => metadata.name)).toEqual([seed!.metadata.name]);
  expect(world.running('app-web').map(({ spec }) => spec.node === node)).toEqual([false]);
});

test('the old replica runs until the step of the new revision has succeeded', async () => {
  const world = new DataWorld();
  const project = (image: string): Readonly<Record<string, object>> => ({
    migrate: { image },
    web: { image, depends_on: { migrate: { condition: 'service_completed_successfully' } } },
  });
  await start(world, { web: {} });
  await start(world, project('missing'));
  expect(world.running('app-web').map(({ spec }) => spec.revision)).toEqual([1]);
  expect(world.condition('app-web', 'Progressing')).toMatch(/^False DependencyFailed/);
});

const after = (condition: string, required = true): object => ({
  depends_on: { db: { condition, required } },
});

test.each([
  [{ depends_on: ['db'] }, { 'app-db': 'started' }],
  [{ links: ['db'] }, { 'app-db': 'started' }],
  [{ network_mode: 'service:db' }, { 'app-db': 'started' }],
  [{ network_mode: 'service:db', ...after('service_healthy') }, undefined],
  [after('service_healthy', false), { 'app-db': 'settled' }],
  [after('service_completed_successfully'), undefined],
])('%j gets waitFor: %j', (web, waitFor) => {
  expect(appOf({ db: {}, web }).service('web').waitFor).toEqual(waitFor);
});

test('a plain dependency only has to start: at first, in a rollout and after a move', async () => {
  const world = new AppWorld();
  const services = { db: {}, web: after('service_started'), api: after('service_healthy') };
  world.readiness = ({ spec }) => spec.service !== 'app-db';
  await start(world, services);
  expect(world.created).toEqual(['app-db@n1', 'app-web@n1']);
  await start(world, services, { A: '1' });
  expect(world.running('app-web').map(({ spec }) => spec.revision)).toEqual([2]);
  await world.pullPlug('n1');
  expect(world.where('app')).toEqual(['app-db@n2', 'app-web@n2']);
});

test('an app stops and starts in order without a tick, and a plain dependent follows the first process', async () => {
  const world = new AppWorld();
  const services = { db: {}, cache: after('service_started'), web: { depends_on: ['cache'] } };
  await start(world, services);
  const run = async (command: CommandBody): Promise<void> => {
    world.run(command);
    await drained();
    while (await world.commit());
  };
  const report = (service: string, ...rest: ['starting' | 'exited', object]): Promise<void> =>
    run(world.lab.reporting(world.rows(`app-${service}`)[0]!.metadata.name, ...rest));
  const desired = (): unknown[] =>
    Object.keys(services).map((one) => world.rows(`app-${one}`)[0]?.spec.desired);

  await run({ kind: 'app.stop', name: 'app' });
  expect(desired()).toEqual(['running', 'running', 'stopped']);
  for (const service of ['web', 'cache']) await report(service, 'exited', { reason: 'STOPPED' });
  expect(desired()).toEqual(['stopped', undefined, undefined]);
  await report('db', 'exited', { reason: 'STOPPED' });

  await run({ kind: 'app.start', name: 'app' });
  await report('db', 'starting', {});
  expect(desired()).toEqual(['running', undefined, undefined]);
  for (const service of ['db', 'cache']) await report(service, 'starting', { pid: 7 });
  expect(desired()).toEqual(['running', 'running', 'running']);
});

test('a dependency that cannot start holds a plain dependent back', async () => {
  const world = new AppWorld();
  world.nodeFault = ({ spec }) =>
    spec.service === 'app-db' ? { reason: 'BUILD_FAILED', message: 'no such file' } : undefined;
  await start(world, { db: {}, web: after('service_started') });
  expect(world.rows('app-web')).toEqual([]);
});

test('an optional dependency is awaited until its check has failed', async () => {
  const world = new AppWorld();
  world.readiness = ({ spec }) => spec.service !== 'app-db';
  await start(world, { db: {}, web: after('service_healthy', false) });
  expect(world.rows('app-web')).toEqual([]);
  const { name } = world.rows('app-db')[0]!.metadata;
  world.run(world.lab.reporting(name, 'running', { ready: false, reason: 'NOT_READY' }));
  await world.tick();
  await world.settle();
  expect(world.running('app-web')).toHaveLength(1);
});

test('an import of the previous release waits for a first result, and its file then brings the conditions', () => {
  const lab = new Lab(newState(), oldestLevel);
  const { manifest } = appOf({ db: {}, web: after('service_started') });
  const apply = (hasConditions: boolean): unknown => {
    const services = manifest.services.map(({ name, spec: { waitFor, ...spec } }) => ({
      name,
      labels: { [importLabel]: 'here' },
      spec: hasConditions && waitFor ? Object.assign(spec, { waitFor }) : spec,
    }));
    return lab.run({ kind: 'manifest.apply', manifests: [{ ...manifest, services }], prune: false });
  };
  apply(false);
  lab.raiseLevel(supportedLevel);
  expect(lab.service('app-web').spec.waitFor).toEqual({ 'app-db': 'settled' });
  expect(apply(true)).toMatchObject({ changes: [{ action: 'unchanged' }, { action: 'unchanged' }] });
  expect(lab.service('app-web')).toMatchObject({
    spec: { waitFor: { 'app-db': 'started' } },
    status: { revision: 1 },
  });
});

test.each([
  ['a database', {}, 5, 'EXITED'],
  ['a server that exits at once', { expose: [80] }, 0, 'EXITED'],
  ['a short command', {}, 0, 'COMPLETED'],
  ['a client that sets something up', after('service_started'), 60, 'COMPLETED'],
  ['a worker', after('service_started'), 600, 'EXITED'],
])('%s that exits with status 0', async (_what, one, seconds, reason) => {
  const world = new AppWorld();
  await start(world, { db: {}, one });
  world.lab.time = Date.parse(world.rows('app-one')[0]?.status.readySince ?? '') + seconds * 1_000;
  await world.exit('app-one');
  expect(world.rows('app-one')).toMatchObject([{ status: { reason } }]);
  expect(world.condition('app-one', 'Available')).toMatch(reason === 'EXITED' ? /^False/ : /^True/);
});

test('a service that has exited stays down after a move, and any start or restart runs it again', async () => {
  const world = new AppWorld();
  const services = { db: { expose: [5432] }, once: {}, web: after('service_healthy') };
  await start(world, services);
  await world.exit('app-db');
  await world.submit({ kind: 'node.drain', name: 'n1' });
  expect(world.where('app')).toEqual(['app-once@n2', 'app-web@n2']);
  for (const runAgain of [
    () => start(world, services),
    () => world.submit({ kind: 'app.start', name: 'app' }),
    () => world.submit({ kind: 'app.restart', name: 'app' }),
  ]) {
    await world.exit('app-once');
    await runAgain();
    expect(world.where('app')).toEqual(['app-db@n2', 'app-once@n2', 'app-web@n2']);
    await world.exit('app-db');
  }
});

test('a restart of the app leaves out a step that has succeeded', async () => {
  const world = new AppWorld();
  await start(world, { db: {}, web: after('service_completed_successfully') });
  await world.exit('app-db');
  await world.submit({ kind: 'app.restart', name: 'app' });
  expect(world.where('app')).toEqual(['app-web@n1']);
});
