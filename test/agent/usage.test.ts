// What replicas use, measured by an agent on real processes.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { History } from '../../agent/usage/history.ts';
import { limits } from '../../src/lib/limits.ts';
import type { Workload } from '../../src/model/objects.ts';
import type { AgentUp } from '../../src/protocol/agent/agent.ts';
import type { MeasuredReplica } from '../../src/protocol/agent/usage.ts';
import { until } from '../e2e/until.ts';
import type { FakeGateway } from './fake-gateway.ts';
import { agentFor, assigned, forever, gateway, quick, script, temporaryDirectory } from './rig.ts';

const timing = { ...quick, usageSampleMs: 100 };
type Told<T extends AgentUp['type']> = Extract<AgentUp, { type: T }>;

async function curiousLeader(): Promise<FakeGateway> {
  const leader = await gateway();
  return leader;
}

/** The first figures of a replica that are as the test wants them. */
const figures = (
  leader: FakeGateway,
  assignmentId: string,
  isMatch: (one: MeasuredReplica) => boolean,
): Promise<MeasuredReplica> =>
  until(`figures of ${assignmentId}`, () =>
    leader.messages
      .flatMap((message) => (message.type === 'usage' ? message.replicas : []))
      .find((one) => one.assignmentId === assignmentId && isMatch(one)),
  );

/** Runs `source` as the entry of a Node service. */
function entry(source: string, workload: Partial<Workload> = {}): Workload {
  const path = temporaryDirectory();
  writeFileSync(join(path, 'main.cjs'), source);
  const { command: _command, ...rest } = script('');
  return { ...rest, path, runtime: 'node', entry: 'main.cjs', ...workload };
}

test('a replica uses what its processes use together', async () => {
  const leader = await curiousLeader();
  await agentFor(leader, { timing });
  const hungry = 'globalThis.held = Buffer.alloc(100 * 2 ** 20, 1); for (;;);';
  const parent = `globalThis.held = Buffer.alloc(100 * 2 ** 20, 1);
    require('node:child_process').spawn(process.execPath, ['-e', ${JSON.stringify(hungry)}]); ${forever}`;
  leader.desire(assigned('a', script(parent)), assigned('idle', script(forever)));
  await figures(leader, 'a', ({ cpu = 0, memory }) => cpu > 0.05 && memory > 200 * 2 ** 20);
  const idle = await figures(leader, 'idle', ({ cpu }) => cpu !== undefined);
  expect(idle.memory).toBeGreaterThan(2 ** 20);
  expect(idle.memory).toBeLessThan(200 * 2 ** 20);
  expect(leader.messages.find(({ type }) => type === 'usage')).toBeDefined();
});

test('the event loop of a Node service is measured, and the program does not notice', async () => {
  const leader = await curiousLeader();
  await agentFor(leader, { timing });
  const block = 'setInterval(() => { const end = Date.now() + 400; while (Date.now() < end); }, 450);';
  // A thread and a fork load what their program was started with.
  const parts = `const { Worker } = require('node:worker_threads');
    if (process.env.ORION_LAG_FILE !== undefined || process.execArgv.length > 0) process.exit(9);
    new Worker('', { eval: true }).on('exit', (code) => {
      if (code !== 0) process.exit(8);
      const source = 'process.exit(process.execArgv.length)';
      require('node:fs').writeFileSync('fork.cjs', source);
      require('node:child_process').fork('./fork.cjs').on('exit', (code) => (process.exitCode = code));
    });`;
  leader.desire(
    assigned('slow', entry(block)),
    assigned('unseen', entry(forever, { env: { ORION_EVENT_LOOP: 'off' } })),
    assigned('ends', entry(parts, { restart: 'never' })),
  );
  await leader.status('ends', { state: 'exited', reason: 'COMPLETED', exitCode: 0 });
  await figures(leader, 'slow', ({ eventLoopLagMs = 0 }) => eventLoopLagMs > 100);
  expect(await figures(leader, 'unseen', () => true)).not.toHaveProperty('eventLoopLagMs');
});

test('the last minutes are told on request, also after a restart of the agent', async () => {
  const leader = await curiousLeader();
  const first = await agentFor(leader, { timing });
  leader.desire(assigned('a', script(forever)), { ...assigned('b', script(forever)), service: 'other' });
  const read = async (requestId: number, service?: string): Promise<Told<'usage.history'>> => {
    leader.broadcast({ type: 'usage.read', requestId, ...(service !== undefined && { service }) });
    return until('an answer', () =>
      leader.messages.find(
        (message): message is Told<'usage.history'> =>
          message.type === 'usage.history' && message.requestId === requestId,
      ),
    );
  };
  await leader.status('a', { state: 'running' });
  let requestId = 0;
  const valuesOf = async (): Promise<number> => {
    requestId += 1;
    const { replicas = [] } = await read(requestId, 'web');
    expect(replicas.every(({ assignmentId }) => assignmentId === 'a')).toBe(true);
    return replicas[0]?.memory.length ?? 0;
  };
  while ((await valuesOf()) < 3);
  await first.stop();
  const { dataDir } = first;
  const reports = leader.statuses.length;
  await agentFor(leader, { timing: { ...timing, usageSampleMs: 60_000 }, dataDir });
  await leader.status('a', { state: 'running' }, reports);
  expect(await valuesOf()).toBeGreaterThanOrEqual(3);
  const { node } = await read(1_000);
  expect(node?.cpu.length).toBeGreaterThanOrEqual(3);
});

test('a history has a bounded number of values, each the average of a few', () => {
  const history = new History(['cpu']);
  for (let i = 0; i < limits.usageStepSamples; i += 1) history.add({ cpu: i });
  expect(history.series.cpu).toEqual([(limits.usageStepSamples - 1) / 2]);
  history.skip(1_000);
  history.add({});
  for (let i = 1; i < limits.usageStepSamples; i += 1) history.add({ cpu: 4 });
  expect(history.series.cpu).toHaveLength(limits.usageStepsMax);
  expect(history.series.cpu.slice(-2)).toEqual([null, 4]);
});
