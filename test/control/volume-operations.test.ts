// Moves, restores and imports, with the real state and controllers. The tests play the agents' reports of volumes.

import { expect, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import type { CommandResult } from '../../src/model/command.ts';
import { mounting } from './copy-world.ts';
import { mount, nodes } from './data-world.ts';
import { OperationWorld } from './operation-world.ts';

const source = { kind: 'path', path: '/srv/old' } as const;

test('a move prepares, stops, copies the rest and starts, without waiting for a tick', async () => {
  const world = await OperationWorld.with();
  world.isPrepared = () => false;
  await world.move();
  await world.complete();
  expect([world.volume().operation?.step, world.where()]).toEqual(['preparing', ['db@n1']]);
  const held = present(
    world.rows().find(({ spec }) => spec.held === true),
    'a replica prepares the target',
  );

  world.isPrepared = () => true;
  await world.react(['n2']);
  expect([world.volume().operation?.step, world.where()]).toEqual(['stopping', ['db@n1']]);
  await world.react();
  expect([world.volume().operation?.step, world.where()]).toEqual(['finishing', []]);

  world.report({ copied: 6 });
  await world.react();
  expect(world.volume()).toMatchObject({ node: 'n1', epoch: 1, operation: { step: 'finishing' } });
  await world.complete();
  const origin = { kind: 'copy', generation: { epoch: 1, number: 7 } };
  expect(world.volume()).toMatchObject({ node: 'n2', epoch: 2, origin, results: [{ kind: 'move' }] });
  expect(world.running('db')).toMatchObject([
    { metadata: { name: held.metadata.name }, spec: { node: 'n2', volumes: [{ epoch: 2 }] } },
  ]);
  expect(world.events()).toContain('VolumeMoved');
});

const steps = ['preparing', 'stopping', 'finishing'] as const;

async function reach(world: OperationWorld, step: (typeof steps)[number]): Promise<void> {
  await world.react();
  if (step !== 'preparing') world.report();
  await world.react(step === 'finishing' ? nodes : []);
  expect(world.volume().operation?.step).toBe(step);
}

const failures: Record<string, (world: OperationWorld) => unknown> = {
  'no space left': (world) => world.report({ error: 'no space left' }),
  'n2 (is down|has lost contact)': (world) => world.pullPlug('n2'),
  'was changed meanwhile': (world) => world.run({ kind: 'service.restart', name: 'db' }),
  'no progress|did not end': (world) => world.pass(602),
};

test.each(steps.flatMap((step) => Object.keys(failures).map((error) => ({ step, error }))))(
  'a move that fails with "$error" while $step leaves the service on its cordoned node',
  async ({ step, error }) => {
    const world = await OperationWorld.with();
    await world.move();
    await reach(world, step);
    if (error !== 'was changed meanwhile')
      world.run({ kind: 'node.schedule', name: 'n1', schedulable: false });
    await failures[error]?.(world);
    await world.settle();
    expect(world.volume()).toMatchObject({
      node: 'n1',
      epoch: 1,
      results: [{ error: expect.stringMatching(error) }],
    });
    expect([world.where(), world.rows().length]).toEqual([['db@n1'], 1]);
    expect(world.events()).toContain('VolumeMoveFailed');
  },
);

test.each([false, true])(
  'a waiting service does not get the capacity that a move has freed, until the commit (together: %s)',
  async (together) => {
    const resources = { cpu: 3 };
    const world = await OperationWorld.with({ db: { ...mounting('data'), resources } }, { together });
    world.connect('n1', { labels: { disk: 'ssd' } });
    await world.deploy(
      { resources: { cpu: 3, memory: 0 }, placement: { labels: { disk: 'ssd' }, strategy: 'spread' } },
      'rival',
    );
    await world.move();
    await reach(world, 'finishing');
    await world.pass(2);
    world.report({ error: 'no space left' });
    await world.settle();
    expect(world.where()).toEqual(['db@n1']);

    await world.move();
    await reach(world, 'finishing');
    await world.complete();
    await world.settle();
    expect(world.where()).toEqual(['db@n2', 'rival@n1']);
  },
);

test('a move whose commit is refused each time does not keep its service stopped', async () => {
  const world = await OperationWorld.with();
  await world.move();
  await reach(world, 'finishing');
  // The final copy that the agents report is of another epoch.
  const onReport = world.states.onReport.bind(world.states);
  world.states.onReport = (node, state) => {
    for (const { generation } of state.results) Object.assign(generation ?? {}, { epoch: 0 });
    onReport(node, state);
  };
  world.report();
  await world.pass(62);
  await world.settle();
  expect([world.volume().results?.[0]?.error, world.where()]).toEqual([
    'the last copy made no progress for 60 s',
    ['db@n1'],
  ]);
});

test('a target that cannot fetch the image ends the move before anything stops', async () => {
  const world = await OperationWorld.with();
  const before = world.rows();
  world.nodeFault = () => ({ reason: 'IMAGE_FAILED', message: 'no such image' });
  await world.move();
  expect(world.volume().results?.[0]?.error).toBe('db could not be prepared on n2: no such image');
  expect(world.rows().map(({ spec }) => spec)).toEqual(before.map(({ spec }) => spec));
});

test.each(steps)('a new leader continues a move only if its users run (%s)', async (step) => {
  const world = await OperationWorld.with();
  await world.move();
  await reach(world, step);
  world.newTerm(nodes);
  world.operations.start(world.lab.term);
  await world.settle();
  const { operation, results } = world.volume();
  expect(operation?.step ?? results?.[0]?.error).toBe(step === 'preparing' ? step : 'the leader changed');
  expect(world.where()).toEqual(['db@n1']);
});

test.each([
  ['n2 cannot take db \\(labels: lacks disk=ssd', { placement: { labels: { disk: 'ssd' } } }],
  ['n2 cannot take db \\(cpu: needs 6, has 4', { resources: { cpu: 6 } }],
  ['db also has data in a directory of n1', { mounts: [{ volume: 'data', target: '/v' }, mount] }],
  ['db runs only once', { restart: 'never' }],
])('a move is refused if %s', async (reason, fields) => {
  const world = await OperationWorld.with({ other: { replicas: 0 } });
  world.connect('n1', { labels: { disk: 'ssd' }, cpu: 8 });
  await world.deployApp({ db: { ...mounting('data'), ...fields } });
  expect(world.begin({ operation: 'move', name: 'data', to: 'n2' })).toMatchObject({
    code: 'CONFLICT',
    message: expect.stringMatching(reason),
  });
});

test('a move is refused for an unknown or cordoned target, a node that is down, and during another one', async () => {
  const world = await OperationWorld.with();
  const refusal = (to: string): unknown => world.begin({ operation: 'move', name: 'data', to });
  world.run({ kind: 'node.schedule', name: 'n3', schedulable: false });
  expect(refusal('n9')).toMatchObject({ message: expect.stringContaining('no node "n9"') });
  expect(refusal('n3')).toMatchObject({ message: expect.stringContaining('n3 is cordoned') });
  await world.move();
  expect(refusal('n2')).toMatchObject({ message: expect.stringContaining('has not ended') });
  await world.pullPlug('n1');
  expect(refusal('n2')).toMatchObject({ message: expect.stringContaining('for a failover or restore') });
});

test('an app moves as one, with its jobs stopped meanwhile, and starts in the order of its dependencies', async () => {
  const members = { db: mounting('data'), web: { ...mounting('files'), dependsOn: ['db'] }, cache: {} };
  const world = await OperationWorld.with(members, { together: true, jobs: { dump: { retries: 1 } } });
  world.run({ kind: 'job.run', name: 'dump' });
  await world.settle();
  expect(world.where()).toEqual(['cache@n1', 'db@n1', 'job/dump@n1', 'web@n1']);
  await world.move();
  await world.complete();
  world.run({ kind: 'job.run', name: 'dump' });
  await world.settle();
  expect([world.where(), world.volume('files').operation?.step]).toEqual([[], 'finishing']);

  world.readiness = ({ spec }) => spec.service !== 'db';
  await world.complete();
  expect(world.where().filter((one) => !one.startsWith('job/'))).toEqual(['cache@n2', 'db@n2']);
  world.readiness = () => true;
  await world.settle();
  expect(new Set(world.where())).toEqual(new Set(['cache@n2', 'db@n2', 'job/dump@n2', 'web@n2']));
  expect([world.volume().node, world.volume('files').node]).toEqual(['n2', 'n2']);
});

test('a drain backs off after a failure, tries another node, and is complete when no volume is left', async () => {
  const world = await OperationWorld.with({ db: mounting('data', 'unused') });
  await world.deployApp({ db: mounting('data') });
  world.run({ kind: 'node.drain', name: 'n1' });
  await world.settle();
  expect(world.drain()).toBe('Moving: 1 replica and 2 volumes are left');
  expect([world.volume().operation?.to, world.volume('unused').operation]).toEqual(['n2', undefined]);

  await world.complete();
  world.report({ error: 'no space left' });
  await world.settle();
  expect(world.where()).toEqual(['db@n1']);
  expect(world.drain()).toContain('volume data: its move failed, and is tried again: no space left');
  await world.complete();
  await world.complete();
  await world.pass(1);
  expect([world.volume('unused').node, world.volume().operation]).toEqual(['n2', undefined]);

  await world.pass(5);
  await world.complete();
  await world.complete();
  await world.settle();
  expect([world.where(), world.drain()]).toEqual([['db@n3'], 'Empty: no replica is left']);
});

test('a service returns to its node after a failed move, although the disk there is full', async () => {
  const world = await OperationWorld.with();
  await world.move();
  await reach(world, 'finishing');
  world.run({ kind: 'node.disk', fence: { term: world.lab.term }, node: 'n1', problem: 'full' });
  world.report({ error: 'no space left' });
  await world.settle();
  expect([world.where(), world.events()]).toEqual([['db@n1'], expect.arrayContaining(['DiskFull'])]);
});

test('the deadline of a drain does not send a volume to a node that cannot run its service', async () => {
  const world = await OperationWorld.with();
  world.nodeFault = () => ({ reason: 'IMAGE_FAILED', message: 'no such image' });
  world.run({ kind: 'node.drain', name: 'n1', deadlineSeconds: 1 });
  await world.settle();
  await world.pass(30);
  expect([world.where(), world.volume().operation]).toEqual([[], undefined]);
  expect(world.drain()).toMatch(/^Blocked: .*orion volume move.*no such image/);
});

test('a drain says what blocks it, and its move ends when it is cancelled', async () => {
  const world = await OperationWorld.with();
  for (const name of ['n2', 'n3']) world.run({ kind: 'node.schedule', name, schedulable: false });
  world.run({ kind: 'node.drain', name: 'n1' });
  await world.settle();
  expect(world.drain()).toMatch(/^Blocked: .*volume data: n2 is cordoned.*, n3 is cordoned/);

  for (const name of ['n2', 'n3']) world.run({ kind: 'node.schedule', name, schedulable: true });
  await world.settle();
  await reach(world, 'finishing');
  world.run({ kind: 'node.schedule', name: 'n1', schedulable: true });
  await world.settle();
  expect([world.where(), world.volume().results?.[0]?.error]).toEqual([['db@n1'], 'the drain was cancelled']);
});

test('a restore in place stops the users only after the data is staged, and leaves other volumes alone', async () => {
  const world = await OperationWorld.with({ db: mounting('data', 'logs') });
  world.run({ kind: 'node.schedule', name: 'n1', schedulable: false });
  const restore = { operation: 'restore', name: 'data', sources: { data: source } } as const;
  expect(world.begin({ ...restore, to: 'n2' })).toMatchObject({
    message: expect.stringContaining('volume logs on n1'),
  });
  world.begin({ ...restore, to: 'n1' });
  await world.settle();
  const origin = { kind: 'staged', operation: world.volume().operation?.id };
  expect(world.where()).toEqual(['db@n1']);
  await world.complete();
  expect([world.volume(), world.volume('logs')]).toMatchObject([{ epoch: 2, origin }, { epoch: 1 }]);
  expect(world.running('db')).toMatchObject([{ spec: { volumes: [{ epoch: 2 }, { epoch: 1 }] } }]);
});

test('the volumes of a deleted node are restored one by one, on one node', async () => {
  const world = await OperationWorld.with({ db: mounting('data', 'logs') });
  await world.pullPlug('n1');
  world.run({ kind: 'node.delete', name: 'n1', force: true });
  const restore = (name: string, to: string): CommandResult =>
    world.begin({ operation: 'restore', name, to, sources: { [name]: source } });
  restore('data', 'n2');
  await world.complete();
  expect([world.where(), restore('logs', 'n3').kind]).toEqual([[], 'refused']);
  restore('logs', 'n2');
  await world.complete();
  await world.settle();
  expect(world.where()).toEqual(['db@n2']);
});

test('a service never starts on a volume whose first data is being imported', async () => {
  const world = await OperationWorld.with({ db: { ...mounting('data'), replicas: 0 } });
  world.begin({ operation: 'import', name: 'data', to: 'n3', sources: { data: source, other: source } });
  await world.deployApp({ db: mounting('data') });
  expect(world.rows()).toEqual([]);
  expect(world.condition('db', 'Progressing')).toContain('wait for the import of the volume data');
  await world.complete();
  expect(world.where()).toEqual(['db@n3']);
  expect(world.volume('other')).toMatchObject({ phase: 'ready', node: 'n3', epoch: 1 });
});
