// Jobs that consume queues: one run for each message, and the fate of the message when the run ends.

import { expect, test, vi } from 'vitest';
import { OrionError } from '../../src/lib/errors.ts';
import { Rig } from './rig.ts';

async function start(job: object, messages: readonly object[] = [{ data: 'a' }]): Promise<Rig> {
  const rig = await Rig.start();
  rig.lab.register('pi');
  rig.applyJobs({ triggers: [{ queue: 'mail' }], ...job });
  await rig.ask('post /api/queues/{name}/batch', '201', { body: { messages } });
  await rig.pass();
  return rig;
}

/** Returns the id of the assignment. */
function place({ lab }: Rig, run: string): string {
  const serviceUid = lab.state.table('run').get(run)!.metadata.uid;
  lab.run({
    kind: 'run.place',
    fence: lab.fence,
    run,
    service: 'job/send',
    serviceUid,
    revision: 1,
    index: 0,
    node: 'pi',
  });
  return lab.state.table('run').get(run)!.status.history.at(-1)!.assignment;
}

function finish(rig: Rig, run: string, exitCode: number, output = 'starting\nno server'): void {
  const end =
    exitCode === 0
      ? ({ state: 'exited', reason: 'COMPLETED' } as const)
      : ({ state: 'failed', message: `code ${exitCode}\n${output}` } as const);
  const reports = [{ assignmentId: place(rig, run), sequence: 1, ports: {}, restarts: 0, exitCode, ...end }];
  rig.lab.run({ kind: 'assignment.report', fence: rig.lab.fence, node: 'pi', reports });
}

const inputs = ({ runs }: Rig): unknown[] => runs.map(({ spec }) => spec.input?.data);

test('`parallel` runs work at a time, for as long as they need, and success deletes the message', async () => {
  const rig = await start({ parallel: 2 }, [{ data: 'a' }, { data: 'b' }, { data: { c: 1 }, priority: 1 }]);
  const { index } = rig;
  await rig.pass(86_400_000);
  expect(rig.index).toBe(index);
  expect(inputs(rig)).toEqual(['{"c":1}', 'a']);
  finish(rig, 'send-1', 0);
  await rig.pass();
  expect(inputs(rig)).toEqual(['{"c":1}', 'a', 'b']);
  expect(rig.lab.state.queues.counts('mail')).toEqual({ ready: 0, hidden: 2, delayed: 0, dead: 0 });
});

test.each(['forbid', 'replace'])('with overlap: %s, messages run one after the other', async (overlap) => {
  expect(inputs(await start({ overlap, parallel: 2 }, [{ data: 'a' }, { data: 'b' }]))).toEqual(['a']);
});

test.each<[string, (rig: Rig) => unknown]>([
  ['is killed', (rig) => finish(rig, 'send-1', 137)],
  ['is cancelled', ({ lab }) => lab.run({ kind: 'run.cancel', name: 'send-1' })],
  ['is deleted with its job', ({ lab }) => lab.run({ kind: 'job.delete', name: 'send' })],
  ['loses its node', (rig) => [place(rig, 'send-1'), rig.lab.nodeState('pi', 'down')]],
])('a run that %s returns its message in the same entry', async (_, end) => {
  const rig = await start({});
  end(rig);
  expect(rig.lab.state.queues.counts('mail')).toEqual({ ready: 1, hidden: 0, delayed: 0, dead: 0 });
});

test("a failing program gets its message again after a delay, until the job's retries are used up", async () => {
  const rig = await start({ retries: 1 });
  finish(rig, 'send-1', 3);
  await rig.pass(999);
  expect(rig.runs).toHaveLength(1);
  await rig.pass(1);
  finish(rig, 'send-2', 3);
  expect(rig.lab.state.queues.messages('mail', 'dead')).toMatchObject([
    { attempts: 2, reason: 'run send-2: code 3: no server' },
  ]);
});

test('an attempt that never started uses no delivery', async () => {
  const rig = await start({}, [{ data: 'a', retries: 0 }]);
  const { lab } = rig;
  lab.run(lab.reporting(place(rig, 'send-1'), 'failed', { reason: 'SET_NOT_SAVED' }));
  expect(lab.state.queues.counts('mail')).toMatchObject({ hidden: 1, dead: 0 });
  finish(rig, 'send-1', 0);
  expect(lab.state.queues.counts('mail')).toEqual({ ready: 0, hidden: 0, delayed: 0, dead: 0 });
});

test('a dead letter keeps the error of a stack trace instead of its last line', async () => {
  const rig = await start({}, [{ data: 'a', retries: 0 }]);
  finish(rig, 'send-1', 1, 'TypeError: no address\n    at new NodeError (a.js:1)\n\nNode.js v20.19.0');
  expect(rig.lab.state.queues.messages('mail', 'dead')).toMatchObject([
    { reason: 'run send-1: code 1: TypeError: no address' },
  ]);
});

test('a command that failed is proposed again with the next tick', async () => {
  const rig = await start({});
  finish(rig, 'send-1', 137);
  vi.spyOn(rig, 'beforeCommit').mockRejectedValueOnce(new OrionError('BUSY', ''));
  await rig.pass();
  expect(rig.runs).toHaveLength(1);
  rig.consumers.tick();
  await rig.pass();
  expect(rig.runs).toHaveLength(2);
});
