// An app (`together: true`) is placed, moved and preempted as one.

import { expect, onTestFinished, test, vi } from 'vitest';
import type { CommandBody } from '../../src/model/command.ts';
import { controlLimits } from '../../src/server/control/limits.ts';
import { rolloutKey } from '../../src/server/control/plan.ts';
import { planDryRun } from '../../src/server/control/scheduler/dry-run.ts';
import { planLoss } from '../../src/server/control/scheduler/loss.ts';
import { planRebalance } from '../../src/server/control/scheduler/rebalance.ts';
import { SchedulingPass } from '../../src/server/control/scheduler/scheduler.ts';
import { hasMoved } from '../../src/views/explain/move-progress.ts';
import { type Why, whyOf } from '../../src/views/explain/why.ts';
import { applyingApp, AppWorld, type Members } from './app-world.ts';
import { mount, nodes } from './data-world.ts';
import { finish } from './finish.ts';

const shop = { db: {}, web: { replicas: 2, dependsOn: ['db'] } };
const bound = { ...shop, db: { mounts: [mount] } };
const shopOn = (node: string): string[] => [`db@${node}`, `web@${node}`, `web@${node}`];
const cpu = (cores: number): object => ({ resources: { cpu: cores } });
const labelled = (labels: object): object => ({ placement: { labels } });
const planning = { liveNodes: undefined, wallMs: 0 };

async function running(members: Members = shop): Promise<AppWorld> {
  const world = new AppWorld();
  await world.deployApp(members);
  return world;
}

const why = ({ lab: { state } }: AppWorld, name: string): Why | undefined =>
  whyOf(name, {
    services: [...state.services.values()],
    jobs: [...state.table('job').values()],
    nodes: [...state.nodes.values()],
    assignments: [...state.assignments.values()],
    events: [],
    wallMs: 0,
  });

test('apps that are applied at once are spread, each on one node, and then cause no writes', async () => {
  const world = new AppWorld();
  for (const name of ['a', 'b', 'c'])
    world.run(applyingApp({ [`${name}1`]: {}, [`${name}2`]: {} }, { name }));
  await world.settle();
  expect(['a', 'b', 'c'].flatMap((name) => world.where(name)).join(' ')).toBe(
    'a1@n1 a2@n1 b1@n2 b2@n2 c1@n3 c2@n3',
  );
  const { appliedIndex } = world.lab.state;
  world.newTerm(nodes);
  await world.settle();
  expect(world.lab.state.appliedIndex).toBe(appliedIndex + 1); // the no-op
});

test('the node meets the requirements of every member, also of a job and of a sleeping service', async () => {
  const world = new AppWorld();
  world.connect('n1', { labels: { ssd: 'yes', zone: 'a' }, runtimes: ['container'] });
  world.connect('n2', { labels: { ssd: 'yes' } });
  world.connect('n3', { labels: { ssd: 'yes', zone: 'a' } });
  const process = {
    image: undefined,
    path: '/srv',
    entry: 'a.js',
    ports: [{ name: 'http' }],
    scale: { min: 0, max: 1 },
  };
  await world.deployApp(
    { db: labelled({ ssd: 'yes' }), process },
    { jobs: { backup: labelled({ zone: 'a' }) } },
  );
  await world.submit({ kind: 'job.run', name: 'backup' });
  expect(world.where()).toEqual(expect.arrayContaining(['db@n3', 'job/backup@n3']));
});

test('nothing starts unless one node has capacity for all members', async () => {
  const world = await running({ db: cpu(2), web: { ...cpu(1.5), replicas: 2 } });
  expect(world.created).toEqual([]);
  expect(world.condition('db', 'Placed')).toMatch(/^False .*app shop: 3 node\(s\) lack cpu/);
  expect(why(world, 'db')?.nodes[0]?.filters.at(-1)).toMatchObject({
    filter: 'app',
    passed: false,
    detail: expect.stringContaining('needs 5, has 4'),
  });
  world.connect('n3', { cpu: 5 });
  await world.settle();
  expect(world.where()).toEqual(shopOn('n3'));
});

test('capacity stays reserved for a member that waits for its dependency, also under a new leader', async () => {
  const world = new AppWorld();
  world.readiness = () => false;
  await world.deployApp({ db: cpu(1), web: { ...cpu(3), dependsOn: ['db'] } });
  world.newTerm(nodes);
  await world.deploy({ replicas: 3, resources: { cpu: 3, memory: 0 } }, 'other');
  expect(world.replicas('other')).toEqual(['0@n2', '1@n3']);
  world.readiness = () => true;
  await world.settle();
  expect(world.where()).toEqual(['db@n1', 'web@n1']);
});

test('a drain stops the whole app, and starts it elsewhere in the order of its dependencies', async () => {
  const world = await running();
  await world.submit({ kind: 'node.drain', name: 'n1' });
  expect(world.created).toEqual([...shopOn('n1'), ...shopOn('n2')]);
  expect(world.where()).toEqual(shopOn('n2'));
  expect(world.drainOf('n1')?.reason).toBe('Empty');
  expect(why(world, 'web')?.app.join('\n')).toMatch(/shop, on n2.*n1 is drained[^]*db, web/);
});

test('a drain leaves the app running while no other node fits all of it', async () => {
  const world = new AppWorld();
  world.connect('n1', { labels: { ssd: 'yes' } });
  await world.deployApp({ ...shop, db: labelled({ ssd: 'yes' }) });
  await world.submit({ kind: 'node.drain', name: 'n1' });
  expect(world.where()).toEqual(shopOn('n1'));
  expect(world.drainOf('n1')).toMatchObject({
    reason: 'Blocked',
    message: expect.stringMatching(/web 0: .*app shop.*labels for db/),
  });
  await world.submit({ kind: 'node.label', name: 'n3', labels: { ssd: 'yes' } });
  expect(world.where()).toEqual(shopOn('n3'));
});

test('after a node loss the app starts on one other node, and what the old node still runs is stopped', async () => {
  const world = await running();
  const processes = [...world.processesOf('n1')];
  const plan = finish(planLoss(world.lab.state, 'n1', planning));
  expect(plan.map(({ service, node, app }) => `${app} ${service}@${node}`)).toEqual(
    shopOn('n2').map((one) => `shop ${one}`),
  );
  await world.pullPlug('n1');
  expect(world.where()).toEqual(shopOn('n2'));
  world.processes.set('n1', new Set(processes));
  world.connect('n1');
  await world.settle();
  expect(world.where()).toEqual(shopOn('n2'));
  expect(world.processesOf('n1').size).toBe(0);
});

test('data of one member pins the whole app, through a drain and an outage', async () => {
  const world = await running(bound);
  await world.submit({ kind: 'node.drain', name: 'n1' });
  expect(world.where()).toEqual(shopOn('n1'));
  expect(world.drainOf('n1')?.message).toMatch(/web 0: .*db has data on n1/);
  await world.submit({ kind: 'node.schedule', name: 'n1', schedulable: true });
  expect(finish(planLoss(world.lab.state, 'n1', planning)).map(({ node }) => node)).toEqual([
    null,
    null,
    null,
  ]);
  await world.pullPlug('n1');
  expect(world.created).toEqual(shopOn('n1'));
  expect(world.condition('db', 'Placed')).toMatch(
    /^False .*db has data on n1, which is down.*orion unbind db/,
  );
  expect(why(world, 'web')?.nodes.filter(({ fits }) => fits)).toEqual([]);
  world.connect('n1');
  await world.settle();
  expect(world.where()).toEqual(shopOn('n1'));
});

test('unbind applies to all members', async () => {
  const world = await running({
    db: { mounts: [mount] },
    web: { mounts: [{ ...mount, source: '/srv/web' }] },
  });
  expect(world.lab.refusal({ kind: 'service.unbind', name: 'db', index: 0, node: 'n3' })).toBe('CONFLICT');
  await world.submit({ kind: 'service.unbind', name: 'db', node: 'n3' });
  expect(world.where()).toEqual(['db@n3', 'web@n3']);
  await world.pullPlug('n3');
  await world.submit({ kind: 'service.unbind', name: 'web' });
  expect(world.where()).toEqual(['db@n1', 'web@n1']);
});

test('a volume pins its app, and one on another node cannot be mounted', async () => {
  const on = (volume: string, readOnly = false): object => ({
    mounts: [{ volume, target: '/data', readOnly }],
  });
  const world = await running({ db: on('data'), web: { mounts: [mount] } });
  await world.deployApp({ notes: on('notes') }, { name: 'notes' });
  expect(world.run(applyingApp({ reader: on('notes', true) }))).toMatchObject({
    code: 'CONFLICT',
    issues: [{ path: 'spec.together' }],
  });
  expect(world.lab.refusal({ kind: 'service.unbind', name: 'notes', node: 'n3' })).toBe('CONFLICT');
  await world.submit({ kind: 'node.drain', name: 'n1' });
  expect(world.where()).toEqual(['db@n1', 'web@n1']);
});

test('turning together on gathers the services at their data, and turning it off frees them', async () => {
  const world = new AppWorld();
  const members = { a: {}, b: { mounts: [mount] }, c: {} };
  await world.deployApp(members, { together: false });
  expect(world.created).toEqual(['a@n1', 'b@n2', 'c@n3']);
  await world.deployApp(members);
  expect(world.where()).toEqual(['a@n2', 'b@n2', 'c@n2']);
  await world.deployApp(members, { together: false });
  expect(world.lab.service('a').status.appNode).toBeUndefined();
  expect([...world.replicas('a'), ...world.replicas('b')]).toEqual(['0@n1', '0@n2']);
});

test('services with data on different nodes cannot become an app, by apply or by undo', async () => {
  const members = { a: { mounts: [mount] }, b: { mounts: [{ ...mount, source: '/srv/b' }] } };
  const world = await running(members);
  await world.deployApp({ b: members.b }, { together: false });
  await world.submit({ kind: 'service.unbind', name: 'b', node: 'n2' });
  const refusal = { code: 'CONFLICT', message: expect.stringContaining('a has data on n1, and b on n2') };
  expect(world.run(applyingApp(members))).toMatchObject({ ...refusal, issues: [{ path: 'spec.together' }] });
  expect(world.run({ kind: 'service.undo', name: 'b' })).toMatchObject(refusal);
  expect(world.lab.service('b').spec.app).toBeUndefined();
});

test('a new member joins the others; if it does not fit there, all move; if it fits nowhere, the others keep running', async () => {
  const world = await running({ db: cpu(2) });
  await world.deployApp({ web: cpu(2) });
  expect(world.created).toEqual(['db@n1', 'web@n1']);
  await world.deployApp({ search: cpu(2) });
  expect(world.where()).toEqual(['db@n1', 'web@n1']);
  expect(world.condition('search', 'Placed')).toMatch(/^False .*app shop/);
  world.connect('n3', { cpu: 6 });
  await world.settle();
  expect(world.where()).toEqual(['db@n3', 'search@n3', 'web@n3']);
});

test('a rollout replaces one member in place, even on a full node', async () => {
  const world = await running({ db: cpu(2), web: cpu(2) });
  await world.deployApp({ db: cpu(2), web: { ...cpu(2), args: ['2'] } });
  expect(world.created).toEqual(['db@n1', 'web@n1', 'web@n1']);
  expect(world.processList('web')).toEqual(['0@n1:2']);
});

test('on a cordoned node an app stays until it needs a new replica; a bound one then waits with its old replicas', async () => {
  for (const [members, processes] of [
    [shop, ['0@n2:2', '1@n2:2']],
    [bound, ['0@n1:1', '1@n1:1']],
  ] as const) {
    const world = await running(members);
    await world.submit({ kind: 'node.schedule', name: 'n1', schedulable: false });
    expect(world.where()).toEqual(shopOn('n1'));
    await world.submit({ kind: 'service.restart', name: 'web' });
    expect(world.processList('web')).toEqual(processes);
  }
});

test('a move does not push a paused rollout through', async () => {
  const world = await running();
  world.run({ kind: 'service.restart', name: 'web' });
  await world.submit({ kind: 'service.rollout', name: 'web', action: 'pause' });
  await world.submit({ kind: 'node.drain', name: 'n1' });
  expect(world.processList('web')).toEqual(['0@n2:1', '1@n2:1']);
  await world.submit({ kind: 'service.rollout', name: 'web', action: 'resume' });
  expect(world.processList('web')).toEqual(['0@n2:2', '1@n2:2']);
  expect(world.where()).toEqual(shopOn('n2'));
});

test('a move does not replace a serving revision by one that missed its deadline', async () => {
  const web = { health: { ready: { command: 'true' } }, rollout: { onFailure: 'stop', deadlineSeconds: 60 } };
  const world = await running({ web });
  world.readiness = ({ spec }) => spec.revision === 1;
  await world.deployApp({ web: { ...web, args: ['2'] } });
  for (let second = 0; second < 62; second += 1) await world.tick(1_000);
  await world.settle();
  expect(world.condition('web', 'Progressing')).toMatch(/^False DeadlineExceeded/);
  await world.submit({ kind: 'node.drain', name: 'n1' });
  expect(world.processList('web')).toEqual(['0@n2:1']);
});

test('a stopped member needs no capacity, but its data still pins the app', async () => {
  const world = await running({ db: { mounts: [mount] }, web: {} });
  await world.submit({ kind: 'service.stop', name: 'db' });
  await world.pullPlug('n1');
  expect(world.where()).toEqual([]);

  const free = await running({ big: cpu(3), web: {} });
  for (const node of ['n2', 'n3']) free.connect(node, { cpu: 1 });
  await free.submit({ kind: 'service.stop', name: 'big' });
  await free.pullPlug('n1');
  expect(free.where()).toEqual(['web@n2']);
});

test('a sleeping member wakes on the node to which its app has moved, and load never moves an app', async () => {
  const world = await running({
    db: {},
    web: { ...cpu(3), ports: [{ name: 'http' }], scale: { min: 0, max: 2, cpu: 50 } },
  });
  const scale = (replicas: number): CommandBody => ({
    kind: 'service.autoscale',
    fence: world.lab.fence,
    ...rolloutKey(world.lab.service('web')),
    replicas,
    message: 'load',
  });
  await world.submit(scale(0));
  await world.pullPlug('n1');
  world.connect('n3', { cpu: 8 });
  await world.submit(scale(2));
  expect(world.where()).toEqual(['db@n2', 'web@n2']);
});

test('a member that its node cannot start moves a new app, once per node, but a bad rollout moves nothing', async () => {
  const world = new AppWorld();
  const pulls = world.nodeFault;
  world.nodeFault = (one) =>
    one.spec.service === 'web' && one.spec.node === 'n1'
      ? { reason: 'PORT_IN_USE', message: 'taken' }
      : pulls(one);
  await world.deployApp({ db: {}, web: {} });
  expect(world.where()).toEqual(['db@n2', 'web@n2']);
  await world.deployApp({ db: {}, web: { image: 'missing' } });
  expect(world.created.slice(4)).toEqual(['web@n2']);

  const broken = await running({ db: {}, web: { image: 'missing' } });
  expect(broken.created.filter((one) => one.startsWith('web'))).toEqual(['web@n1', 'web@n2', 'web@n3']);
  expect(broken.condition('web', 'Progressing')).toMatch(/^False ReplicaFailed/);
});

test('an app is preempted as a whole, and is as important as its most important service', async () => {
  const world = new AppWorld();
  world.connect('n1', { labels: { ssd: 'yes' } });
  await world.deployApp({ db: { ...cpu(2), priority: 5 }, web: cpu(2) });
  const urgent = {
    resources: { cpu: 1, memory: 0 },
    placement: { labels: { ssd: 'yes' }, strategy: 'spread' },
  } as const;
  await world.deploy({ ...urgent, priority: 5 }, 'urgent');
  expect(world.where()).toEqual(['db@n1', 'web@n1']);
  await world.deploy({ ...urgent, priority: 6 }, 'urgent');
  expect(world.replicas('urgent')).toEqual(['0@n1']);
  expect(world.where()).toEqual(['db@n2', 'web@n2']);
});

test('an app preempts on one node, for all its members', async () => {
  const world = new AppWorld();
  await world.deploy({ replicas: 12, resources: { cpu: 1, memory: 0 } }, 'batch');
  await world.deployApp({ db: { ...cpu(1), priority: 1 }, web: { ...cpu(2), dependsOn: ['db'] } });
  expect(world.where()).toEqual(['db@n1', 'web@n1']);
  expect(world.replicas('batch')).toHaveLength(9);
});

test('rebalance moves a whole app, but none with data', async () => {
  const world = new AppWorld();
  for (const name of ['n2', 'n3']) world.run({ kind: 'node.schedule', name, schedulable: false });
  await world.deployApp(shop);
  await world.deployApp({ notes: { mounts: [mount] } }, { name: 'notes' });
  world.run({ kind: 'node.schedule', name: 'n2', schedulable: true });
  const [move, ...others] = finish(planRebalance(world.lab.state, planning));
  expect([move, ...others]).toMatchObject([{ app: 'shop', from: 'n1', to: 'n2' }]);
  if (move === undefined) return;
  const { state } = world.lab;
  const isOver = (): boolean => hasMoved(move, [...state.services.values()], [...state.assignments.values()]);
  world.run({ kind: 'service.move', name: move.service, index: move.index, node: move.to });
  expect(isOver()).toBe(false);
  await world.settle();
  expect(isOver()).toBe(true);
  expect(world.where()).toEqual(shopOn('n2'));
  expect(finish(planRebalance(state, planning))).toEqual([]);
  expect(world.lab.refusal({ kind: 'service.move', name: 'notes', index: 0, node: 'n2' })).toBe('CONFLICT');
});

test('rebalance brings an adopted app home, and never moves it away', async () => {
  const world = new AppWorld();
  const adopted = { labels: { 'orion/adopted-on': 'n3' } };
  await world.deployApp({ web: adopted, db: adopted });
  const moves = (): unknown => finish(planRebalance(world.lab.state, planning));
  expect([world.where(), moves()]).toEqual([['db@n3', 'web@n3'], []]);
  world.run({ kind: 'service.move', name: 'web', index: 0, node: 'n1' });
  await world.settle();
  expect(moves()).toMatchObject([{ app: 'shop', from: 'n1', to: 'n3' }]);
});

test('apply refuses replicas and attempts on another node, or before the old ones have ended', async () => {
  const world = new AppWorld();
  await world.deployApp({ db: {}, web: {} }, { jobs: { backup: {} } });
  const { lab } = world;
  const { fence } = lab;
  lab.run({ kind: 'service.scale', name: 'web', replicas: 2 });
  lab.run({ kind: 'job.run', name: 'backup' });
  const serviceUid = lab.state.runsOf('backup')[0]?.metadata.uid ?? '';
  const outcomes = (node: string): string[] => [
    lab.run({ kind: 'assignment.create', fence, ...rolloutKey(lab.service('web')), index: 1, node }).kind,
    lab.run({
      kind: 'run.place',
      fence,
      run: 'backup-1',
      service: 'job/backup',
      serviceUid,
      revision: 1,
      index: 0,
      node,
    }).kind,
  ];
  expect(outcomes('n2')).toEqual(['refused', 'refused']);
  expect(lab.refusal({ kind: 'app.place', fence, app: 'shop', node: 'n2' })).toBe('STALE');
  lab.run({ kind: 'app.place', fence, app: 'shop', node: 'n2', from: 'n1', reason: 'a test' });
  expect([...outcomes('n1'), ...outcomes('n2')]).toEqual(Array(4).fill('refused'));
  for (const { metadata } of lab.state.assignmentsOfNode('n1'))
    lab.run(lab.reporting(metadata.name, 'exited', { reason: 'STOPPED' }));
  expect(outcomes('n2')).toEqual(['object', 'done']);
});

test('a dry run plans the whole app, and warns of a move', async () => {
  const world = await running({ db: cpu(2) });
  world.connect('n3', { cpu: 6 });
  const plan = (members: Members, name = 'shop'): unknown =>
    finish(
      planDryRun(
        world.lab.state,
        world.lab.state.dryRun(applyingApp(members, { name }), world.lab).changes,
        planning,
      ),
    );
  expect(plan({ a: {}, b: { dependsOn: ['a'] } }, 'new')).toMatchObject({
    placement: [
      { app: 'new', node: 'n2' },
      { app: 'new', node: 'n2' },
    ],
    warnings: [],
  });
  expect(plan({ web: cpu(3) })).toMatchObject({
    placement: [{ service: 'web', node: 'n3' }],
    warnings: [expect.stringMatching(/shop.* moves to n3.*db/)],
  });
  expect(plan({ web: cpu(5) })).toMatchObject({
    placement: [{ node: null, reason: expect.stringContaining('app shop') }],
  });
});

test('members start although planning their apps takes longer than a turn', async () => {
  const world = new AppWorld();
  const decisions = vi.spyOn(SchedulingPass.prototype, 'decisionOn');
  onTestFinished(() => {
    world.control.stop();
    decisions.mockRestore();
  });
  let nowMs = world.now;
  const plannedMs = (): number => decisions.mock.calls.length * controlLimits.controlTurnMs;
  Object.defineProperty(world, 'now', {
    get: () => nowMs + plannedMs(),
    set: (ms: number) => {
      nowMs = ms - plannedMs();
    },
  });
  for (const name of ['a', 'b']) world.run(applyingApp({ [name]: {} }, { name }));
  await world.settle();
  expect(world.created).toHaveLength(2);
});

test('a service with everyNode runs on each node, next to the app of its manifest', async () => {
  const world = await running({ agent: { everyNode: true }, ...shop });
  expect(world.created.toSorted()).toEqual(['agent@n1', 'agent@n2', 'agent@n3', ...shopOn('n1')]);
});

test.each([
  [['/dev/dri/card0'], 'n3'],
  [[], 'n1'],
])('an app prefers a node with its optional device, and runs without one (%j)', async (devices, node) => {
  const world = new AppWorld();
  world.connect('n3', {
    runtimes: ['container'],
    facts: { arch: 'x64', gpus: [], disks: [], runtimes: [], devices },
  });
  await world.deployApp({ tv: { devices: [{ source: '/dev/dri', optional: true }] } });
  expect(world.created).toEqual([`tv@${node}`]);
});
