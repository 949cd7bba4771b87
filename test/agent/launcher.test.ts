import { expect, test } from 'vitest';
import { Launcher } from '../../agent/replicas/launcher.ts';
import { newReplica } from '../../agent/replicas/replica.ts';
import { failure, type Launch, type ReplicaStep } from '../../agent/replicas/step.ts';
import type { Handle, Started } from '../../agent/runtimes/runtime.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';

const assigned = { assignmentId: 'web-0', desired: 'running' } as Assigned;
const started: Started = { kind: 'started', handle: { pid: 7 } as Handle };

/** Steps a, b and c, which record their calls. `b` overrides parts of the second. */
function rig(b: Partial<ReplicaStep> = {}, isWanted = (): boolean => true) {
  const calls: string[] = [];
  const logged: unknown[] = [];
  const step = (name: string): ReplicaStep => ({
    name,
    run: () => void calls.push(name),
    teardown: (_, cause) => void calls.push(`${name} ${cause}`),
  });
  const launcher = new Launcher(
    [step('a'), { ...step('b'), ...b }, step('c')],
    (fields) => void logged.push(fields),
  );
  const context = { replica: newReplica(assigned), latest: () => assigned, isWanted } as Launch;
  const launch = (result = started) =>
    launcher.launch(context, () => {
      calls.push('start');
      return Promise.resolve(result);
    });
  return { calls, logged, launcher, launch };
}

function broken(): never {
  throw new Error('disk full');
}

test('synchronous steps run in order, in the same turn as the start', async () => {
  const { calls, launch } = rig();
  const launched = launch();
  expect(calls).toEqual(['a', 'b', 'c', 'start']);
  expect(await launched).toMatchObject({ kind: 'launched', process: { pid: 7 } });
  expect(calls).toHaveLength(4);
});

test.each([
  ['fails', () => Promise.resolve(failure('HOOK_FAILED', 'disk full')), 'HOOK_FAILED'],
  ['throws', broken, 'SPAWN_FAILED'],
])('a step that %s is torn down with the earlier ones, and later ones do not run', async (_, run, reason) => {
  const { calls, launch } = rig({ run });
  expect(await launch()).toMatchObject({ reason, message: expect.stringContaining('disk full') });
  expect(calls).toEqual(['a', 'b startFailed', 'a startFailed']);
});

test('a process that cannot start tears down every step', async () => {
  const { calls, launch } = rig();
  expect(await launch({ kind: 'failed', message: 'no program' })).toEqual(
    failure('SPAWN_FAILED', 'no program'),
  );
  expect(calls.slice(4)).toEqual(['c startFailed', 'b startFailed', 'a startFailed']);
});

test('an abort during a step stops the replica, even if the step then fails', async () => {
  let isWanted = true;
  const { calls, launch } = rig(
    { run: () => Promise.resolve(failure('HOOK_FAILED', 'killed')) },
    () => isWanted,
  );
  const launched = launch();
  isWanted = false;
  expect(await launched).toMatchObject({ reason: 'STOPPED' });
  expect(calls).toEqual(['a', 'b startFailed', 'a startFailed']);
});

test('an adopted replica is torn down in reverse, although no step ran here', () => {
  const { calls, launcher } = rig();
  launcher.teardown(assigned, 'removed');
  expect(calls).toEqual(['c removed', 'b removed', 'a removed']);
});

test('a failing teardown is logged, and the others still run', () => {
  const { calls, logged, launcher } = rig({ teardown: broken });
  launcher.teardown(assigned, 'removed');
  expect(calls).toEqual(['c removed', 'a removed']);
  expect(logged).toEqual([{ assignment: 'web-0', step: 'b', error: 'disk full' }]);
});
