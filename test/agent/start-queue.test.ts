import { expect, onTestFinished, test, vi } from 'vitest';
import { agentLimits } from '../../agent/limits.ts';
import { Launcher } from '../../agent/replicas/launcher.ts';
import { newReplica } from '../../agent/replicas/replica.ts';
import { StartQueue } from '../../agent/replicas/start-queue.ts';
import { failureIf, type Launch, type ReplicaStep } from '../../agent/replicas/step.ts';
import { Waits } from '../../agent/replicas/waits.ts';
import type { Handle, Started } from '../../agent/runtimes/runtime.ts';
import { defaultTiming } from '../../agent/timing.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';

/** All turns are taken by the replicas `first-N`, whose starts hang until the test ends them. */
async function fullQueue(checks: readonly ReplicaStep[] = []) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const launcher = new Launcher([new StartQueue(checks).step], () => {});
  const waits = new Waits({ afterMs: 0, stallMs: defaultTiming.stallMs, onChange: () => {} });
  const starts = new Map<string, (result: Started) => void>();
  const unwanted = new Set<string>();
  const launch = (assignmentId: string, fields: object = {}) => {
    const assigned = { assignmentId, workload: { runtime: 'container' }, ...fields } as Assigned;
    const context: Partial<Launch> = {
      replica: newReplica(assigned),
      latest: () => assigned,
      isWanted: () => !unwanted.has(assignmentId),
      waitFor: (what, work) => waits.during(assignmentId, what, work),
      onProgress: () => waits.progress(assignmentId),
    };
    return launcher.launch(
      context as Launch,
      () => new Promise((resolve) => starts.set(assignmentId, resolve)),
    );
  };
  const startedAfter = async (ms: number): Promise<string[]> => {
    await vi.advanceTimersByTimeAsync(ms);
    return [...starts.keys()].slice(agentLimits.containerStartsMax);
  };
  for (let at = 0; at < agentLimits.containerStartsMax; at += 1) void launch(`first-${at}`);
  await startedAfter(1);
  return { launch, starts, startedAfter, waits, unwanted };
}

test('each start that succeeds or fails lets one more container start, by priority and then by arrival', async () => {
  const { launch, starts, startedAfter } = await fullQueue();
  for (const [name, priority] of Object.entries({ low: -1, early: undefined, late: 0, high: 5 }))
    void launch(name, { priority });
  expect(await startedAfter(1)).toEqual([]);
  starts.get('first-0')?.({ kind: 'started', handle: { pid: 7 } as Handle });
  expect(await startedAfter(1)).toEqual(['high']);
  starts.get('high')?.({ kind: 'failed', message: 'no program' });
  expect(await startedAfter(1)).toEqual(['high', 'early']);
});

test('a start that hangs loses its turn, and the wait for it defers the deadline of a rollout', async () => {
  const { launch, startedAfter, waits } = await fullQueue();
  void launch('next');
  expect(await startedAfter(agentLimits.startTurnMs - 10)).toEqual([]);
  expect(waits.reportOf('next')).toMatchObject({ preparation: 'progressing' });
  expect(await startedAfter(20)).toEqual(['next']);
});

test('a replica that is stopped leaves the queue without a turn', async () => {
  const { launch, startedAfter, unwanted } = await fullQueue();
  const launched = launch('next');
  await startedAfter(1);
  unwanted.add('next');
  await startedAfter(1_000);
  expect(await launched).toMatchObject({ reason: 'STOPPED' });
});

test('processes and attempts with a deadline do not wait', async () => {
  const { launch, startedAfter } = await fullQueue();
  void launch('process', { workload: { runtime: 'node' } });
  void launch('attempt', { workload: { runtime: 'container', run: { startBy: '2030-01-01T00:00:00Z' } } });
  expect(await startedAfter(1)).toEqual(['process', 'attempt']);
});

test('only a replica that had to wait repeats its checks, and does not start if one fails', async () => {
  const run = vi.fn<() => ReturnType<typeof failureIf>>(() =>
    failureIf('VOLUME_MISSING', 'its disk has gone'),
  );
  const { launch, startedAfter } = await fullQueue([{ name: 'volumes', run }]);
  const launched = launch('next');
  await startedAfter(1);
  expect(run).not.toHaveBeenCalled();
  expect(await startedAfter(agentLimits.startTurnMs)).toEqual([]);
  expect(await launched).toMatchObject({ reason: 'VOLUME_MISSING' });
});
