// Outputs along `after`, on the real state and controllers.

import { expect, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { jobLimits } from '../../src/lib/limits.ts';
import { payloadBytes } from '../../src/model/jobs/payload.ts';
import type { Run } from '../../src/model/objects.ts';
import type { Jobs } from '../protocol/job-manifests.ts';
import { JobWorld } from './job-world.ts';

const full = 'x'.repeat(jobLimits.outputBytesMax);
const diamond = { a: {}, b: { after: 'a' }, c: { after: 'a' }, d: { after: ['b', 'c'] } };

const worldWith = (jobs: Jobs): Promise<JobWorld> => JobWorld.with(jobs, ['n1', 'n2']);

const succeed = (world: JobWorld, run: string, output: string | Buffer = run): Promise<void> =>
  world.report(run, { state: 'exited', reason: 'COMPLETED', output: Buffer.from(output).toString('base64') });

async function runOnce(world: JobWorld, job: string, output?: string | Buffer): Promise<void> {
  await world.start(job);
  await succeed(world, `${job}-${world.job(job).status.runs}`, output);
}

const specOf = (world: JobWorld, run: string): Run['spec'] =>
  present(world.state.table('run').get(run), `there is a run ${run}`).spec;

const objectsOf = (world: JobWorld, job: string): readonly unknown[] =>
  world.state.runsOf(job).map(({ spec }) => JSON.parse(spec.input?.data ?? ''));

test.each([
  ['text with a BOM and CRLF', Buffer.from('\ufeffé\r\n')],
  ['binary data', Buffer.from([0xff, 0, 10])],
  ['the most control characters', Buffer.alloc(jobLimits.outputBytesMax)],
  ['nothing', Buffer.alloc(0)],
])('a retry gets the same output after its source is gone: %s', async (_, bytes) => {
  const world = await worldWith({ a: {}, b: { after: 'a', retries: 1 } });
  await runOnce(world, 'a', bytes);
  await world.submit({ kind: 'job.delete', name: 'a' });
  await world.exit('b-1', 1);
  await world.pass(3);
  const { revision, workload } = present(world.attempts('b-1')[0], 'it is retried').spec;
  expect([revision, payloadBytes(workload.run?.input).equals(bytes)]).toEqual([2, true]);
});

test('several jobs give an object, with the latest success of each even beyond `keep`', async () => {
  const world = await worldWith({
    a: { keep: 1 },
    b: {},
    c: {},
    gone: {},
    d: { after: ['a', 'b', 'c', 'gone'] },
  });
  for (const job of ['a', 'a', 'gone']) await runOnce(world, job);
  await world.submit({ kind: 'job.delete', name: 'gone' });
  await world.start('a');
  await world.exit('a-3', 1);
  await runOnce(world, 'b', Buffer.from([0xff]));
  await runOnce(world, 'c', '');
  expect(objectsOf(world, 'd')).toEqual([{ a: 'a-2', b: { base64: '/w==' }, c: '', gone: null }]);
  await runOnce(world, 'a');
  expect(world.state.runsOf('a')).toHaveLength(1);
});

test('after a failure in one branch, the output of the other is not combined with a later one', async () => {
  const world = await worldWith(diamond);
  for (const run of ['a-1', 'a-2']) await runOnce(world, 'a', run);
  await world.exit('c-1', 1);
  for (const run of ['b-1', 'c-2', 'b-2']) await succeed(world, run);
  expect(objectsOf(world, 'd')).toEqual([{ b: 'b-2', c: 'c-2' }]);
});

test.each(['b-1 b-2 c-1 c-2', 'b-2 c-1 b-1 c-2', 'b-1 c-2 c-1 b-2'])(
  'overlapping branches join in pairs: %s',
  async (order) => {
    const world = await worldWith(diamond);
    for (const run of ['a-1', 'a-2']) await runOnce(world, 'a', run);
    for (const run of order.split(' ')) await succeed(world, run);
    expect(objectsOf(world, 'd')).toEqual([
      { b: 'b-1', c: 'c-1' },
      { b: 'b-2', c: 'c-2' },
    ]);
  },
);

test('a run by hand takes the place of a failed branch', async () => {
  const world = await worldWith(diamond);
  await runOnce(world, 'a');
  await succeed(world, 'b-1');
  await world.exit('c-1', 1);
  await runOnce(world, 'c');
  expect(specOf(world, 'd-1').upstream).toEqual(['b-1', 'c-2']);
});

test('the outputs of tasks are in their order, whichever ends first', async () => {
  const world = await worldWith({ a: { parallel: 3, retries: 1 }, b: { after: 'a' } });
  await world.start('a');
  await succeed(world, 'a-1', 'é0');
  await world.exit('a-1', 1);
  await succeed(world, 'a-1', '2');
  await world.pass(3);
  await succeed(world, 'a-1', '1');
  expect(specOf(world, 'b-1').input).toEqual({ data: 'é012' });
});

test('a run whose tasks write too much fails, and starts nothing', async () => {
  const world = await worldWith({ a: { parallel: 2 }, b: { after: 'a' } });
  await runOnce(world, 'a', full);
  await succeed(world, 'a-1', 'x');
  expect(world.status('a-1')).toMatchObject({ state: 'failed', reason: 'OUTPUT_FAILED' });
  expect(world.job('b').status.runs).toBe(0);
});

test('outputs that are too large together give a failed run', async () => {
  const after = ['a', 'b', 'c', 'd'];
  const world = await worldWith({ a: {}, b: {}, c: {}, d: {}, e: { after } });
  for (const job of after) await runOnce(world, job, full);
  expect(world.status('e-1')).toMatchObject({ state: 'failed', reason: 'INPUT_TOO_LARGE' });
  expect(world.job('e').status).toMatchObject({ active: 0, lastRun: { state: 'failed' } });
  expect(world.events).toContain('RunFailed');
});
