// Jobs and runs, through apply and the controllers.

import { expect, test } from 'vitest';
import { jobLimits } from '../../src/lib/limits.ts';
import { applyingJobs } from '../protocol/job-manifests.ts';
import { JobWorld } from './job-world.ts';

const stopped = { state: 'exited', reason: 'STOPPED' } as const;

/** Run `a-1` runs on `n1`. */
async function running(fields: object = {}): Promise<JobWorld> {
  const world = await JobWorld.with({ a: fields });
  await world.start('a');
  await world.report('a-1', { state: 'running' });
  return world;
}

test('a run reserves room until it ends, and records its result', async () => {
  const world = await running({ resources: { cpu: 3 } });
  expect(world.lab.node('n1').status.allocated.cpu).toBe(3);
  await world.pass(5);
  await world.exit('a-1', 0);
  expect(world.status('a-1')).toMatchObject({
    state: 'succeeded',
    exitCode: 0,
    attempts: 1,
    durationSeconds: 5,
    lastLines: ['result 0'],
  });
  expect(world.job('a').status).toMatchObject({ active: 0, lastRun: { name: 'a-1', state: 'succeeded' } });
  expect(world.lab.node('n1').status.allocated.cpu).toBe(0);
  expect(world.events).toEqual(['Created', 'RunSucceeded']);
});

test('retries back off, also when the wall clock goes back, and then the run fails', async () => {
  const world = await running({ retries: 2 });
  for (const seconds of [2, 4]) {
    await world.exit('a-1', 3);
    await world.jump(-3_600);
    await world.pass(seconds - 1);
    expect(world.status('a-1')).toMatchObject({ state: 'pending', reason: 'BACK_OFF' });
    await world.pass(1);
  }
  await world.exit('a-1', 4);
  await world.pass(60);
  expect(world.status('a-1')).toMatchObject({ state: 'failed', exitCode: 4, attempts: 3 });
  expect(world.why('a')).toMatchObject({
    isHealthy: false,
    summary: 'run a-1 failed on n1: exited with code 4',
  });
});

test('a retry avoids a node that could not start the program, while there is another', async () => {
  const world = await running({ retries: 2 });
  for (let failures = 0; failures < 2; failures += 1) {
    await world.report('a-1', { state: 'failed', reason: 'SPAWN_FAILED' });
    await world.pass(4);
  }
  expect(world.status('a-1').history.map(({ node }) => node)).toEqual(['n1', 'n2', 'n1']);
});

test('tasks take turns where room is short, and one failure fails the run', async () => {
  const world = await running({ parallel: 3, resources: { cpu: 3 } });
  expect(world.attempts('a-1').map(({ spec }) => spec.node)).toEqual(['n1', 'n2']);
  for (const code of [7, 0, 0]) await world.exit('a-1', code);
  expect(world.status('a-1')).toMatchObject({ state: 'failed', exitCode: 7, lastLines: ['result 7'] });
});

test('why says what an attempt waits for on its node', async () => {
  const world = await JobWorld.with({ a: {}, b: {} }, ['n1']);
  await world.start('a');
  const message = 'it waits for its image';
  await world.report('a-1', { state: 'starting', reason: 'WAITING', message, startedAt: undefined });
  expect(world.why('a')).toMatchObject({ isHealthy: true, summary: `run a-1 is pending on n1: ${message}` });
  expect(JSON.stringify(world.why('b'))).not.toContain(message);
});

test('a run on a silent node is unknown and starts no second time; the node returns with its result', async () => {
  const world = await running();
  await world.lose('n1');
  await world.pass(60);
  expect(world.status('a-1')).toMatchObject({ state: 'unknown', attempts: 1 });
  await world.connect('n1');
  expect(world.attempts('a-1')[0]?.spec.desired).toBe('stopped');
  await world.exit('a-1', 0);
  expect(world.status('a-1').state).toBe('succeeded');
});

test.each([
  [0, 'running', 1],
  [1, 'stopped', 2],
])(
  'with %i retries, an attempt that still runs when its node returns shall be %s',
  async (retries, desired, attempts) => {
    const world = await running({ retries });
    const ids = world.attempts('a-1').map(({ metadata }) => metadata.name);
    await world.lose('n1');
    await world.pass(2);
    await world.connect('n1', { running: ids });
    expect(world.attempts('a-1')[0]?.spec.desired).toBe(desired);
    expect([world.status('a-1').attempts, world.job('a').status.active]).toEqual([attempts, 1]);
  },
);

test('a run whose start was never reported gets its start time when its node returns', async () => {
  const world = await JobWorld.with({ a: {} });
  await world.start('a');
  await world.lose('n1');
  await world.connect('n1', { running: world.attempts('a-1').map(({ metadata }) => metadata.name) });
  await world.report('a-1', { state: 'running', startedAt: '2030-01-01T00:00:31.000Z' });
  expect(world.status('a-1')).toMatchObject({ state: 'running', startedAt: '2030-01-01T00:00:31.000Z' });
});

test('an agent that lost its files does not repeat an attempt', async () => {
  const world = await running();
  await world.connect('n1');
  expect(world.attempts('a-1')[0]?.spec.desired).toBe('stopped');
  await world.report('a-1', { ...stopped, startedAt: undefined });
  expect(world.status('a-1').state).toBe('unknown');
});

test('a drain waits for a run; at its deadline, an attempt that has not started moves', async () => {
  const world = await JobWorld.with({ a: {} });
  await world.start('a');
  await world.submit({ kind: 'node.drain', name: 'n1', deadlineSeconds: 5 });
  expect(JSON.stringify(world.lab.node('n1').status.conditions)).toContain('job/a 0: it runs only once');
  await world.pass(5);
  expect(world.attempts('a-1')[0]?.spec.evicted).toBe(true);
  await world.report('a-1', { ...stopped, startedAt: undefined });
  expect(world.status('a-1').history).toMatchObject([{ number: 1, node: 'n2' }]);
});

test('a cancelled run ends when its process has, without a retry', async () => {
  const world = await running({ retries: 1 });
  await world.submit({ kind: 'run.cancel', name: 'a-1' });
  expect(world.status('a-1').state).toBe('running');
  await world.report('a-1', stopped);
  await world.pass(10);
  expect(world.status('a-1')).toMatchObject({ state: 'cancelled', attempts: 1 });
});

test.each([
  ['forbid', 'running'],
  ['replace', 'stopped'],
])('with overlap %s, a run starts only after the one before has ended', async (overlap, desired) => {
  const world = await running({ overlap, onIsolation: 'stop' });
  await world.start('a');
  expect(world.attempts('a-1')[0]?.spec).toMatchObject({ desired, onIsolation: 'stop' });
  expect(world.status('a-2')).toMatchObject({ reason: 'OVERLAP', attempts: 0 });
  await world.lose('n1');
  expect(world.attempts('a-2')).toHaveLength(1);
});

test('a run that may go on in isolation blocks others until a user cancels it', async () => {
  const world = await running({ overlap: 'replace', onIsolation: 'keep', keep: 1 });
  await world.lose('n1');
  for (let runs = 0; runs < 3; runs += 1) await world.start('a');
  expect(world.attempts('a-4')).toEqual([]);
  expect(world.why('a').summary).toContain('run a-1 may still run on n1');
  await world.submit({ kind: 'run.cancel', name: 'a-1' });
  expect(world.attempts('a-4')).toHaveLength(1);
});

test('a retry does not start beside an attempt that may go on in isolation', async () => {
  const world = await running({ overlap: 'forbid', onIsolation: 'keep', retries: 1 });
  await world.lose('n1');
  await world.pass(10);
  expect(world.status('a-1')).toMatchObject({ state: 'pending', reason: 'OVERLAP', attempts: 1 });
  await world.connect('n1');
  expect(world.status('a-1').attempts).toBe(1);
  await world.exit('a-1', 1);
  await world.pass(2);
  expect(world.status('a-1').attempts).toBe(2);
});

test('a job runs each time that all jobs in `after` have succeeded', async () => {
  const world = await JobWorld.with({ a: {}, b: {}, c: { after: ['a', 'b'] } });
  const counts: number[] = [];
  for (const [job, code] of [
    ['a', 0],
    ['a', 0],
    ['b', 1],
    ['b', 0],
    ['b', 0],
    ['a', 0],
  ] as const) {
    await world.start(job);
    await world.exit(`${job}-${world.job(job).status.runs}`, code);
    counts.push(world.job('c').status.runs);
  }
  expect(counts).toEqual([0, 0, 0, 1, 1, 2]);
  expect(world.state.runsOf('c')[0]?.spec.startedBy).toEqual({ kind: 'after', name: 'b-2' });
  await world.submit({ kind: 'job.delete', name: 'a' });
  expect(world.why('c').summary).toContain('job a in `after` was deleted');
});

test('`keep` removes the oldest finished runs, never one that has just ended', async () => {
  const world = await running({ keep: 2 });
  for (const run of ['a-2', 'a-3', 'a-4']) {
    await world.start('a');
    await world.exit(run, 0);
  }
  await world.exit('a-1', 0);
  expect(world.state.runsOf('a').map(({ spec }) => spec.number)).toEqual([1, 4]);
  expect(await world.submit({ kind: 'run.cancel', name: 'a-1' })).toMatchObject({ code: 'CONFLICT' });
});

test.each([
  [1, [5]],
  [3, [2, 4, 5]],
])('`keep: %i` has room for the last failure beside the newest run: %j', async (keep, kept) => {
  const world = await JobWorld.with({ a: { keep } });
  for (const [at, code] of [1, 1, 0, 0, 0].entries()) {
    await world.start('a');
    await world.exit(`a-${at + 1}`, code);
  }
  expect(world.state.runsOf('a').map(({ spec }) => spec.number)).toEqual(kept);
});

test('a pruned job stops its runs, and one of the same name waits for them', async () => {
  const world = await running({ overlap: 'forbid' });
  expect(await world.submit(applyingJobs({}, { prune: true }))).toMatchObject({
    changes: [{ kind: 'Job', action: 'deleted' }],
  });
  await world.submit(applyingJobs({ a: { overlap: 'forbid' } }));
  await world.start('a');
  expect(world.status('a-1').reason).toBe('OVERLAP');
  await world.report('a-1', stopped);
  expect(world.status('a-1')).toMatchObject({ state: 'pending', attempts: 1 });
});

test('an attempt gets the settings of its job, which cannot be deleted, and the literal variables of its run', async () => {
  const world = await JobWorld.with({});
  await world.submit({ kind: 'setting.put', name: 'url', data: 'db' });
  await world.submit(applyingJobs({ a: { args: ['x'], env: { URL: '${settings.url}', MODE: 'job' } } }));
  await world.submit({ kind: 'job.run', name: 'a', args: ['y'], env: { MODE: '${settings.url}' } });
  expect(world.attempts('a-1')[0]?.spec.workload).toMatchObject({
    args: ['x', 'y'],
    env: { URL: 'db', MODE: '${settings.url}', ORION_RUN_NAME: 'a-1' },
  });
  expect(JSON.stringify(await world.submit({ kind: 'setting.delete', name: 'url' }))).toContain(
    'is used by the job',
  );
});

test.each([
  [applyingJobs({ a: {} }), 'unchanged'],
  [applyingJobs({ a: {} }, { owner: 'other' }), 'belongs to'],
  [applyingJobs({ b: { after: 'c' } }), 'there is no job'],
  [applyingJobs({ b: { after: 'a' } }, { prune: true }), 'there is no job'],
  [applyingJobs({ a: { after: 'b' }, b: { after: 'a' } }), 'leads to a cycle'],
  [applyingJobs({ b: { env: { A: '${secrets.key}' } } }), 'there is no secret'],
  [{ kind: 'job.run' as const, name: 'a', args: ['x'.repeat(jobLimits.runBytesMax)] }, 'TOO_LARGE'],
])('request %# changes nothing', async (command, words) => {
  const { lab } = await JobWorld.with({ a: {} });
  const { result, changes } = lab.entry(command);
  expect(JSON.stringify(result)).toContain(words);
  expect(changes).toEqual([]);
});

test('the active runs of a job are bounded', async () => {
  const world = await JobWorld.with({ a: { schedule: '* * * * *', overlap: 'allow' } }, []);
  for (let runs = 0; runs < jobLimits.activeRunsMax; runs += 1) world.lab.run({ kind: 'job.run', name: 'a' });
  expect(await world.start('a')).toMatchObject({ code: 'CONFLICT' });
  await world.pass(30);
  expect(world.job('a').status.missed).toMatchObject([{ reason: 'TooManyRuns' }]);
});
