// What members wait for: one-shot steps, joined containers, and renamed services with the same data.

import { expect, test } from 'vitest';
import { rolloutOf } from '../../src/model/services/rollout.ts';
import { rolloutKey } from '../../src/server/control/plan.ts';
import { applyingApp, AppWorld, type Members } from './app-world.ts';
import { mount } from './data-world.ts';
import { drained } from './world.ts';

const shop = (version = '1'): Members => ({
  db: {},
  migrate: { restart: 'never', dependsOn: ['db'], args: [version] },
  web: { dependsOn: ['migrate'], args: [version] },
});

const states = (world: AppWorld, names = ['db', 'migrate', 'web']): string[] =>
  names.map((name) => rolloutOf(world.lab.service(name), world.rows(name)).state);

async function migrating(): Promise<AppWorld> {
  const world = new AppWorld();
  await world.deployApp(shop());
  expect(world.where()).toEqual(['db@n1', 'migrate@n1']);
  return world;
}

const runsOfStep = ({ created }: AppWorld): number =>
  created.filter((one) => one.startsWith('migrate')).length;

test('dependents start after their step has exited with 0, which runs once per revision, wherever the app moves', async () => {
  const world = await migrating();
  await world.exit('migrate');
  expect(states(world)).toEqual(['complete', 'complete', 'complete']);
  await world.pullPlug('n1');
  await world.submit({ kind: 'node.delete', name: 'n1' });
  await world.submit({ kind: 'node.drain', name: 'n2' });
  expect(world.where()).toEqual(['db@n3', 'web@n3']);
  expect(runsOfStep(world)).toBe(1);

  await world.deployApp(shop('2'));
  expect(world.processList('web')).toEqual(['0@n3:1']);
  await world.exit('migrate');
  expect(world.processList('web')).toEqual(['0@n3:2']);
  expect(states(world)).toEqual(['complete', 'complete', 'complete']);
});

test('a dependency with restart: on-failure that has completed keeps nothing waiting', async () => {
  const world = new AppWorld();
  const members = (version: string): Members => ({
    init: { restart: 'on-failure' },
    web: { dependsOn: ['init'], args: [version] },
  });
  await world.deployApp(members('1'));
  await world.exit('init');
  await world.deployApp(members('2'));
  expect(world.processList('web')).toEqual(['0@n1:2']);
});

test('without together, a dependency with restart: never only has to run', async () => {
  const world = new AppWorld();
  await world.deployApp(shop(), { together: false });
  expect(world.running('web')).toHaveLength(1);
});

test('a failed step fails its dependents, also indirect ones, until a new revision of it succeeds', async () => {
  const world = await migrating();
  await world.deployApp({ proxy: { dependsOn: ['web'] } });
  await world.exit('migrate', 3);
  expect(states(world, ['migrate', 'web', 'proxy'])).toEqual(['failed', 'failed', 'failed']);
  expect(world.condition('proxy', 'Progressing')).toMatch(
    /^False DependencyFailed.*step migrate.*status 3.*orion restart migrate/,
  );
  world.run({ kind: 'service.restart', name: 'migrate' });
  expect(states(world, ['web', 'proxy'])).toEqual(['progressing', 'progressing']);
  await world.settle();
  await world.exit('migrate');
  expect(world.where()).toEqual(['db@n1', 'proxy@n1', 'web@n1']);
});

test.each([undefined, 'revert'])(
  'a failed step keeps the old revision of its dependents (onFailure: %s)',
  async (onFailure) => {
    const world = await migrating();
    await world.exit('migrate');
    const next = shop('2');
    world.readiness = ({ spec }) => spec.service !== 'migrate';
    const step = { ...next['migrate'], health: { ready: { command: 'true' } }, rollout: { onFailure } };
    await world.deployApp({ ...next, migrate: step });
    await world.exit('migrate', 1);
    expect(world.processList('web')).toEqual(['0@n1:1']);
    expect(world.condition('web', 'Progressing')).toMatch(/^False DependencyFailed/);
    expect(runsOfStep(world)).toBe(2);
  },
);

test('a step waits for the new revision of its dependency', async () => {
  const world = await migrating();
  await world.exit('migrate');
  world.readiness = ({ spec }) => spec.revision === 1;
  await world.deployApp({ ...shop('2'), db: { args: ['2'] } });
  expect(runsOfStep(world)).toBe(1);
  world.readiness = () => true;
  await world.settle();
  expect(runsOfStep(world)).toBe(2);
});

test('a drain waits for a running step', async () => {
  const world = await migrating();
  await world.submit({ kind: 'node.drain', name: 'n1' });
  expect(world.where()).toEqual(['db@n1', 'migrate@n1']);
  await world.exit('migrate');
  expect(world.where()).toEqual(['db@n2', 'web@n2']);
});

test('a step that was lost with its node is not repeated, and does not resume apart from its app', async () => {
  const world = await migrating();
  const processes = [...world.processesOf('n1')];
  await world.pullPlug('n1');
  expect(world.where()).toEqual(['db@n2']);
  expect(world.condition('web', 'Progressing')).toMatch(/^False DependencyFailed.*unknown/);
  world.processes.set('n1', new Set(processes));
  world.connect('n1');
  await world.settle();
  expect(world.where()).toEqual(['db@n2']);
  await world.submit({ kind: 'service.restart', name: 'migrate' });
  await world.exit('migrate');
  expect(world.where()).toEqual(['db@n2', 'web@n2']);
});

test.each([true, false])('a run waits for the dependencies of its job (together: %s)', async (together) => {
  const world = new AppWorld();
  world.readiness = () => false;
  await world.deployApp({ db: {} }, { together, jobs: { backup: { dependsOn: ['db'] } } });
  await world.submit({ kind: 'job.run', name: 'backup' });
  expect(world.lab.state.runsOf('backup')[0]?.status).toMatchObject({
    state: 'pending',
    reason: 'DEPENDENCY',
  });
  world.readiness = () => true;
  await world.settle();
  expect(world.running('job/backup')).toHaveLength(1);
  expect(world.run(applyingApp({}, { together, jobs: { backup: { dependsOn: ['absent'] } } }))).toMatchObject(
    {
      issues: [{ path: 'spec.jobs[0].dependsOn[0]' }],
    },
  );
});

test('a container waits for the one whose network it joins, which must exist', async () => {
  const world = new AppWorld();
  const joining = { container: { network: 'service:vpn' } };
  world.readiness = () => false;
  await world.deployApp({ client: joining, vpn: {} });
  expect(world.where()).toEqual(['vpn@n1']);
  world.readiness = () => true;
  await world.settle();
  expect(world.where()).toEqual(['client@n1', 'vpn@n1']);
  await world.deployApp({ client: joining }); // as `orion edit` sends it
  const stranger = { container: { network: 'service:missing' } };
  const issues = [{ path: 'spec.services[0].container.network' }];
  expect(world.run(applyingApp({ stranger }, { name: 'other' }))).toMatchObject({ issues });
  expect(world.run(applyingApp({ vpn: { dependsOn: ['client'] } }))).toMatchObject({ code: 'INVALID' });
});

test.each([
  ['a directory', mount],
  ['a volume', { volume: 'data', target: '/data' }],
])('a renamed service with %s needs prune, and starts after the old one has ended', async (_, one) => {
  const world = new AppWorld();
  const fields = { mounts: [one] };
  await world.deployApp({ db: fields }, { together: false });
  expect(world.run(applyingApp({ 'shop-db': fields }))).toMatchObject({
    code: 'CONFLICT',
    issues: [{ path: 'spec.services[0].mounts', message: expect.stringContaining('--prune') }],
  });
  world.run(applyingApp({ 'shop-db': fields }, { prune: true }));
  await drained();
  while (await world.commit());
  const planned = { fence: world.lab.fence, ...rolloutKey(world.lab.service('shop-db')) };
  expect(world.lab.refusal({ kind: 'assignment.create', ...planned, index: 0, node: 'n1' })).toBe('STALE');
  expect(world.created).toEqual(['db@n1']);
  await world.settle();
  expect(world.where()).toEqual(['shop-db@n1']);
});

test('sharing a directory is no rename if both are listed, or one only reads', async () => {
  const world = new AppWorld();
  await world.deployApp({ db: { mounts: [mount] } });
  await world.deployApp({ reader: { mounts: [{ ...mount, readOnly: true }] } });
  await world.deployApp({ db: { mounts: [mount] }, second: { mounts: [mount] } });
  expect(world.lab.service('second').spec).not.toHaveProperty('renamed');
});
