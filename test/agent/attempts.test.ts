// Attempts of jobs on a real agent: input, deadlines, and at most one start.

import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Records } from '../../agent/replicas/records.ts';
import { newReplica } from '../../agent/replicas/replica.ts';
import type { Workload } from '../../src/model/objects.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { until } from '../e2e/until.ts';
import {
  agentFor,
  assigned,
  gateway,
  isPidAlive,
  leaseFileOf,
  quick,
  script,
  temporaryDirectory,
} from './rig.ts';

const attempt = (id: string, shell: string, run: Partial<NonNullable<Workload['run']>> = {}): Assigned => ({
  ...assigned(
    id,
    script('', { command: ['sh', '-c', shell], restart: 'never', run: { name: 'a-1', ...run } }),
  ),
  service: 'job/a',
});

test('an attempt reads its input, is stopped at its timeout, and does not start late', async () => {
  const leader = await gateway();
  leader.desire(
    attempt('reads', 'od -An -tx1', { input: { data: 'AP8K', encoding: 'base64' } }),
    attempt('slow', 'sleep 600', { timeoutSeconds: 1 }),
    attempt('late', 'true', { startBy: '2020-01-01T00:00:00.000Z' }),
  );
  await agentFor(leader);
  expect((await leader.status('reads', { reason: 'COMPLETED' })).message).toMatch(/\n 00 ff 0a$/);
  expect(await leader.status('slow', { state: 'failed' })).toMatchObject({
    reason: 'TIMED_OUT',
    exitCode: 143,
  });
  expect((await leader.status('late', { reason: 'TOO_LATE' })).startedAt).toBeUndefined();
});

test('the next agent reports the result of an attempt that ended meanwhile, and keeps its log until the run is gone', async () => {
  const leader = await gateway();
  const gate = join(temporaryDirectory(), 'gate');
  leader.desire(attempt('one', `until [ -e ${gate} ]; do sleep 0.05; done; echo done; exit 5`));
  const first = await agentFor(leader);
  const { pid = 0, startedAt } = await leader.status('one', { state: 'running' });
  await first.stop();
  writeFileSync(gate, '');
  const runFile = new Records(first.dataDir, () => {}).runFileOf('one');
  await until('it has ended', () => !isPidAlive(pid) && readFileSync(runFile, 'utf8').includes('exited'));
  await agentFor(leader, { dataDir: first.dataDir });
  expect(await leader.status('one', { state: 'failed' })).toMatchObject({ exitCode: 5, startedAt });
  leader.desire();
  const log = join(first.dataDir, 'logs/runs/one.log');
  await until('its log is kept', () => readFileSync(log, 'utf8') === 'done\n');
  leader.broadcast({ type: 'logs.keep', assignmentIds: [] });
  await until('its log is removed', () => !existsSync(log));
});

test('an attempt that was stopped in isolation says so, and does not start again with the next lease', async () => {
  const leader = await gateway();
  const one = attempt('one', 'sleep 600');
  leader.desire(one);
  const lease = { overMs: 1_000, killMs: 60_000 };
  await agentFor(leader, { timing: { ...quick, lease } });
  const { pid = 0 } = await leader.status('one', { state: 'running' });
  const [file = ''] = [...leader.agentIds].map(leaseFileOf);
  leader.desire({ ...one, onIsolation: 'stop' });
  await until('the agent has the change', () => existsSync(file));
  leader.greet = (socket) => socket.close();
  leader.drop();
  await until('it is stopped', () => !isPidAlive(pid));
  leader.greet = (socket) => leader.welcome(socket);
  expect((await leader.status('one', { state: 'exited' })).message).toMatch(/lost contact|cut off/);
  leader.desire({ ...one, onIsolation: 'stop' }, { ...attempt('two', 'true'), onIsolation: 'stop' });
  await leader.status('two', { state: 'starting' });
  expect(leader.statuses.findLast(({ assignmentId }) => assignmentId === 'one')?.state).toBe('exited');
});

test.each(['the agent crashed at the start', 'the power failed at the start', 'its record is damaged'])(
  'an attempt is unknown, and does not start again, if %s',
  async (fault) => {
    const leader = await gateway();
    const starts = join(temporaryDirectory(), 'starts');
    const one = attempt('one', `echo start >> ${starts}`);
    leader.desire(one);
    const first = await agentFor(leader);
    await leader.status('one', { reason: 'COMPLETED' });
    await first.stop();
    const records = new Records(first.dataDir, () => {});
    const runFile = records.runFileOf('one');
    records.save({ format: 1, replica: { ...newReplica(one), phase: { kind: 'launching' } }, ports: {} });
    writeFileSync(runFile, readFileSync(runFile, 'utf8').replace(/\n.*/s, '\n'));
    if (fault.includes('power')) rmSync(runFile);
    if (fault.includes('damaged')) writeFileSync(join(first.dataDir, 'replicas/one.json'), '{');
    const after = leader.statuses.length;
    await agentFor(leader, { dataDir: first.dataDir, timing: { ...quick, launchHoldMs: 0 } });
    const { reason } = await leader.status(
      'one',
      ({ state }) => state === 'exited' || state === 'failed',
      after,
    );
    expect([reason, readFileSync(starts, 'utf8')]).toEqual(['EXIT_UNKNOWN', 'start\n']);
  },
);

test('an attempt that failed because the set could not be saved does not start once it can', async () => {
  const leader = await gateway();
  const { dataDir } = await agentFor(leader);
  const obstacle = join(dataDir, 'desired.json.new');
  mkdirSync(obstacle);
  const failed = attempt('failed', 'true');
  leader.desire(failed);
  await leader.status('failed', { reason: 'SET_NOT_SAVED' });
  rmSync(obstacle, { recursive: true });
  leader.desire(failed, attempt('next', 'true'));
  await leader.status('next', { reason: 'COMPLETED' });
  const reports = leader.statuses.filter(({ assignmentId }) => assignmentId === 'failed');
  expect(reports.filter(({ reason }) => reason !== 'SET_NOT_SAVED')).toEqual([]);
});

function withOutput(id: string, shell: string): Assigned {
  const one = attempt(id, shell);
  return { ...one, workload: { ...one.workload, level: 3 } };
}

test('a job that sets ORION_OUTPUT itself keeps its value', async () => {
  const leader = await gateway();
  const one = withOutput('one', '[ "$ORION_OUTPUT" = json ]');
  leader.desire({ ...one, workload: { ...one.workload, env: { ORION_OUTPUT: 'json' } } });
  await agentFor(leader);
  expect(await leader.status('one', { reason: 'COMPLETED' })).not.toHaveProperty('output');
});

test('each agent reports the output of a success, until its assignment is removed', async () => {
  const leader = await gateway();
  leader.desire(withOutput('one', 'printf done > "$ORION_OUTPUT"'));
  const first = await agentFor(leader);
  const { sequence, output } = await leader.status('one', { reason: 'COMPLETED' });
  await first.stop();
  await agentFor(leader, { dataDir: first.dataDir });
  const again = await leader.status('one', (status) => status.sequence > sequence);
  expect([output, again.output]).toEqual([btoa('done'), btoa('done')]);
  leader.desire();
  await until('its files are removed', () => readdirSync(join(first.dataDir, 'replicas')).length === 0);
});

test('an output that was replaced by a link or a pipe fails the attempt', async () => {
  const leader = await gateway();
  const file = join(temporaryDirectory(), 'private');
  writeFileSync(file, 'private');
  const ways = Object.entries({ symbolic: `ln -s ${file}`, hard: `ln ${file}`, pipe: 'mkfifo' });
  leader.desire(...ways.map(([id, make]) => withOutput(id, `rm "$ORION_OUTPUT"; ${make} "$ORION_OUTPUT"`)));
  await agentFor(leader);
  for (const [id] of ways)
    expect(await leader.status(id, { state: 'failed', reason: 'OUTPUT_FAILED' })).not.toHaveProperty(
      'output',
    );
});
