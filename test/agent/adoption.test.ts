// Workloads outlive their agent, and the next agent finds them: the same processes, each once.

import { spawn } from 'node:child_process';
import { appendFileSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readRun } from '../../agent/runtimes/process/shim.ts';
import { defaultTiming } from '../../agent/timing.ts';
import { present } from '../../src/lib/assert.ts';
import { until } from '../e2e/until.ts';
import type { FakeGateway } from './fake-gateway.ts';
import {
  agentFor,
  agentProcess,
  assigned,
  forever,
  gateway,
  isPidAlive,
  quick,
  script,
  temporaryDirectory,
} from './rig.ts';

/** Runs `ids`, kills their agent, and answers their pids. */
async function runAndKill(leader: FakeGateway, dataDir: string, ...ids: string[]): Promise<number[]> {
  const agent = agentProcess(leader, dataDir);
  const pids: number[] = [];
  for (const id of ids) pids.push((await leader.status(id, { state: 'running' })).pid ?? 0);
  await agent.kill();
  return pids;
}

test('N replicas before an agent is killed, the same N processes after it started again', async () => {
  const leader = await gateway();
  const dataDir = temporaryDirectory();
  leader.desire(
    assigned('a', script(forever)),
    assigned('b', script(forever, { ports: [{ name: 'http' }] })),
  );
  const pids = await runAndKill(leader, dataDir, 'a', 'b');
  expect(pids.map(isPidAlive)).toEqual([true, true]);
  const before = leader.statuses.length;
  const earlier = leader.statuses.findLast(
    ({ assignmentId, state }) => assignmentId === 'b' && state === 'running',
  );
  await agentFor(leader, { dataDir });
  const a = await leader.status('a', { state: 'running' }, before);
  const b = await leader.status('b', { state: 'running' }, before);
  expect([a.pid, b.pid]).toEqual(pids);
  expect(b).toMatchObject({ ports: earlier?.ports, startedAt: earlier?.startedAt, restarts: 0 });
  expect(b.sequence).toBeGreaterThan(earlier?.sequence ?? 0);
  expect(leader.hellos.at(-1)?.running.map(({ pid }) => pid)).toEqual(pids);
  expect(new Set(leader.hellos.map(({ agentId }) => agentId)).size).toBe(1);
});

test('a workload writes on while no agent lives, and what it wrote is read afterwards', async () => {
  const leader = await gateway();
  const dataDir = temporaryDirectory();
  leader.desire(assigned('a', script('let n = 0; setInterval(() => console.log(n++), 10)')));
  await runAndKill(leader, dataDir, 'a');
  const path = join(dataDir, 'logs', 'a.log');
  const size = readFileSync(path).length;
  await until('its output goes on', () => readFileSync(path).length > size + 100);
  const lines = readFileSync(path, 'utf8').trim().split('\n').slice(0, -1);
  expect(lines).toEqual(lines.map((_, i) => String(i)));
});

test('an adopted process that ends is noticed, with its exit code and its last lines, and the policy holds', async () => {
  const leader = await gateway();
  const dataDir = temporaryDirectory();
  leader.desire(assigned('a', script(`console.log('hello from a'); ${forever}`)));
  const [pid = 0] = await runAndKill(leader, dataDir, 'a');
  const log = join(dataDir, 'logs', 'a.log');
  await until('its line', () => readFileSync(log, 'utf8').includes('hello'));
  const before = leader.statuses.length;
  await agentFor(leader, { dataDir });
  await leader.status('a', { state: 'running' }, before);
  process.kill(pid, 'SIGKILL');
  const failed = await leader.status('a', { state: 'failed', reason: 'CRASHED', exitCode: 137 }, before);
  expect(failed.message).toBe('killed by SIGKILL; it wrote last:\nhello from a');
  const again = await leader.status(
    'a',
    ({ state, restarts }) => state === 'running' && restarts === 1,
    before,
  );
  expect(again.pid).not.toBe(pid);
});

/** A program that notes each of its starts, and ends with `code` once the file `go` is there. */
const job = (code: number): string => `const fs = require('node:fs');
  fs.appendFileSync('starts', 'x');
  setInterval(() => fs.existsSync('go') && process.exit(${code}), 10);`;

test.each([
  [0, { state: 'exited', reason: 'COMPLETED', exitCode: 0 }],
  [3, { state: 'failed', reason: 'CRASHED', exitCode: 3 }],
] as const)(
  'a program that must run once and ends with %i while no agent lives is reported so, and not run again',
  async (code, expected) => {
    const leader = await gateway();
    const [dataDir, path] = [temporaryDirectory(), temporaryDirectory()];
    leader.desire(assigned('a', script(job(code), { path, restart: 'never' })));
    const [pid = 0] = await runAndKill(leader, dataDir, 'a');
    writeFileSync(join(path, 'go'), '');
    await until('it has ended', () => !isPidAlive(pid));
    const before = leader.statuses.length;
    leader.desire(
      assigned('a', script(job(code), { path, restart: 'never' })),
      assigned('b', script(forever)),
    );
    await agentFor(leader, { dataDir });
    await leader.status('a', expected, before);
    await leader.status('b', { state: 'running' }, before);
    expect(readFileSync(join(path, 'starts'), 'utf8')).toBe('x');
  },
);

test('a program that must run once is not run again if it ended while no agent lived, and its record is torn', async () => {
  const leader = await gateway();
  const [dataDir, path] = [temporaryDirectory(), temporaryDirectory()];
  leader.desire(assigned('a', script(job(0), { path, restart: 'never' })));
  const [pid = 0] = await runAndKill(leader, dataDir, 'a');
  writeFileSync(join(path, 'go'), '');
  await until('it has ended', () => !isPidAlive(pid));
  writeFileSync(join(dataDir, 'replicas', 'a.json'), 'torn {');
  const before = leader.statuses.length;
  await agentFor(leader, { dataDir });
  await leader.status('a', { state: 'exited', reason: 'COMPLETED' }, before);
  expect(readFileSync(join(path, 'starts'), 'utf8')).toBe('x');
});

test('a program that must run once is not run again if nothing says how it ended, and the report says what to do', async () => {
  const leader = await gateway();
  const [dataDir, path] = [temporaryDirectory(), temporaryDirectory()];
  leader.desire(assigned('a', script(job(0), { path, restart: 'never' })));
  const [pid = 0] = await runAndKill(leader, dataDir, 'a');
  await until('it has begun', () => readFileSync(join(path, 'starts'), 'utf8') === 'x');
  const run = readRun(join(dataDir, 'replicas', 'a.run'));
  for (const one of [run?.shim?.pid, pid]) process.kill(one ?? 0, 'SIGKILL');
  await until('it has ended', () => !isPidAlive(pid));
  const before = leader.statuses.length;
  await agentFor(leader, { dataDir });
  const unknown = await leader.status('a', { state: 'failed', reason: 'EXIT_UNKNOWN' }, before);
  expect(unknown.exitCode).toBeUndefined();
  expect(unknown.message).toContain('`orion restart web`');
  expect(readFileSync(join(path, 'starts'), 'utf8')).toBe('x');
});

test('a program that must run once is not run again after the machine lost power in the moment of its start', async () => {
  const leader = await gateway();
  const [dataDir, path] = [temporaryDirectory(), temporaryDirectory()];
  leader.desire(assigned('a', script(job(0), { path, restart: 'never' })));
  const [pid = 0] = await runAndKill(leader, dataDir, 'a');
  await until('it has begun', () => readFileSync(join(path, 'starts'), 'utf8') === 'x');
  const { shim } = present(readRun(join(dataDir, 'replicas', 'a.run')), 'the start is recorded');
  for (const one of [shim?.pid, pid]) process.kill(one ?? 0, 'SIGKILL'); // the keeper first: it would write down the end
  await until('it has ended', () => !isPidAlive(pid));
  const record = join(dataDir, 'replicas', 'a.json');
  const saved = JSON.parse(readFileSync(record, 'utf8'));
  const phase = { kind: 'launching' };
  writeFileSync(record, JSON.stringify({ ...saved, replica: { ...saved.replica, phase } }));
  writeFileSync(join(dataDir, 'replicas', 'a.run'), 'boot an-earlier-one\n');
  const before = leader.statuses.length;
  await agentFor(leader, { dataDir });
  await leader.status('a', { state: 'failed', reason: 'EXIT_UNKNOWN' }, before);
  expect(readFileSync(join(path, 'starts'), 'utf8')).toBe('x');
});

test('an adopted process is stopped like any other', async () => {
  const leader = await gateway();
  const dataDir = temporaryDirectory();
  leader.desire(assigned('a', script(forever)));
  const [pid = 0] = await runAndKill(leader, dataDir, 'a');
  await agentFor(leader, { dataDir });
  leader.desire();
  await leader.status('a', { state: 'exited', reason: 'STOPPED' });
  expect(isPidAlive(pid)).toBe(false);
});

test('an agent that died between a start and its record finds the process by its mark, and starts no second one', async () => {
  const leader = await gateway();
  const dataDir = temporaryDirectory();
  leader.desire(assigned('a', script(forever)), assigned('b', script(forever)));
  const pids = await runAndKill(leader, dataDir, 'a', 'b');
  const path = join(dataDir, 'replicas', 'a.json');
  const record = JSON.parse(readFileSync(path, 'utf8'));
  writeFileSync(
    path,
    JSON.stringify({ ...record, replica: { ...record.replica, phase: { kind: 'launching' } } }),
  );
  writeFileSync(join(dataDir, 'replicas', 'b.json'), 'torn {');
  const before = leader.statuses.length;
  await agentFor(leader, { dataDir });
  const found = [];
  for (const id of ['a', 'b']) found.push((await leader.status(id, { state: 'running' }, before)).pid);
  expect(found).toEqual(pids);
});

test.each(['launching', 'starting'])(
  'a process that is found %s is not ready before its check has passed',
  async (kind) => {
    const leader = await gateway();
    const dataDir = temporaryDirectory();
    leader.desire({ ...assigned('a', script(forever)), health: { ready: { command: ['false'] } } });
    const [pid] = await runAndKill(leader, dataDir, 'a');
    const path = join(dataDir, 'replicas', 'a.json');
    const record = JSON.parse(readFileSync(path, 'utf8'));
    record.replica.phase = { ...(kind === 'starting' && record.replica.phase), kind };
    writeFileSync(path, JSON.stringify(record));
    rmSync(join(dataDir, 'replicas', 'a.health'));
    const imageRecords = ['a', 'gone'].map((id) => join(dataDir, 'replicas', `${id}.run.image`));
    for (const file of imageRecords) writeFileSync(file, '{}');
    const before = leader.statuses.length;
    await agentFor(leader, { dataDir });
    expect(await leader.status('a', { state: 'running' }, before)).toMatchObject({ pid, ready: false });
    expect(imageRecords.map(existsSync), 'only a replica keeps the record of its image').toEqual([
      true,
      false,
    ]);
  },
);

test('a pid that another process has by now is not adopted', async () => {
  const leader = await gateway();
  const dataDir = temporaryDirectory();
  leader.desire(assigned('a', script(forever)));
  const [pid = 0] = await runAndKill(leader, dataDir, 'a');
  process.kill(pid, 'SIGKILL');
  const path = join(dataDir, 'replicas', 'a.json');
  const stranger = spawn(process.execPath, ['-e', forever], { detached: true, stdio: 'ignore' });
  onTestFinished(() => void stranger.kill('SIGKILL'));
  writeFileSync(path, readFileSync(path, 'utf8').replaceAll(`"pid":${pid}`, `"pid":${stranger.pid}`));
  const before = leader.statuses.length;
  await agentFor(leader, { dataDir });
  const again = await leader.status('a', { state: 'running' }, before);
  expect(again.restarts).toBe(1);
  expect(again.pid).not.toBe(stranger.pid);
  leader.desire();
  await leader.status('a', { state: 'exited' }, before);
  expect(isPidAlive(stranger.pid ?? 0)).toBe(true);
});

test('an agent that returns starts nothing that runs elsewhere by now: it asks its leader first', async () => {
  const leader = await gateway();
  const dataDir = temporaryDirectory();
  leader.desire(assigned('a', script(forever)));
  const [pid = 0] = await runAndKill(leader, dataDir, 'a');
  process.kill(pid, 'SIGKILL');
  leader.desire(); // Lost, and placed elsewhere.
  const before = leader.statuses.length;
  await agentFor(leader, { dataDir, timing: { ...quick, restartBackoff: { baseMs: 1, maxMs: 1 } } });
  await leader.status('a', { state: 'exited' }, before);
  expect(leader.statuses.slice(before).filter(({ pid }) => pid !== undefined)).toEqual([]);
});

test('without any peer an agent adopts what lives, and after a while starts what does not', async () => {
  const leader = await gateway();
  const dataDir = temporaryDirectory();
  const marker = join(dataDir, 'starts');
  const source = `require('fs').appendFileSync(${JSON.stringify(marker)}, process.pid + '\\n'); ${forever}`;
  appendFileSync(marker, '');
  leader.desire(assigned('a', script(source)), assigned('b', script(forever)));
  const [a = 0, b = 0] = await runAndKill(leader, dataDir, 'a', 'b');
  const starts = (): string[] => readFileSync(marker, 'utf8').split('\n').slice(0, -1);
  await until('it has begun', () => starts().length === 1);
  process.kill(a, 'SIGKILL');
  await leader.close();
  await agentFor(leader, { dataDir, timing: { ...quick, launchHoldMs: 300 } });
  await until('it is started again', () => starts().length === 2);
  expect(isPidAlive(b)).toBe(true);
  expect(defaultTiming.launchHoldMs).toBeGreaterThan(10_000);
});

test('when no peer answers any more, everything keeps running, and what crashes is restarted', async () => {
  const leader = await gateway();
  await agentFor(leader);
  const marker = join(temporaryDirectory(), 'starts');
  const source = `require('fs').appendFileSync(${JSON.stringify(marker)}, process.pid + '\\n'); ${forever}`;
  leader.desire(assigned('a', script(forever)), assigned('b', script(source)));
  const { pid: a = 0 } = await leader.status('a', { state: 'running' });
  const { pid: b = 0 } = await leader.status('b', { state: 'running' });
  const starts = (): number => readFileSync(marker, 'utf8').split('\n').length - 1;
  await until('it has begun', () => starts() === 1);
  await leader.close();
  process.kill(b, 'SIGKILL');
  await until('it is started again', () => starts() === 2);
  expect(isPidAlive(a)).toBe(true);
});

test('stopping an agent leaves its services running', async () => {
  const leader = await gateway();
  const first = await agentFor(leader);
  leader.desire(assigned('a', script(forever)));
  const { pid = 0 } = await leader.status('a', { state: 'running' });
  await first.stop();
  await until('a goodbye', () => leader.messages.some(({ type }) => type === 'goodbye'));
  expect(isPidAlive(pid)).toBe(true);
  const before = leader.statuses.length;
  await agentFor(leader, { dataDir: first.dataDir });
  expect((await leader.status('a', { state: 'running' }, before)).pid).toBe(pid);
});

test('an end for good stays one after a restart: a replica that is never restarted is not started again', async () => {
  const leader = await gateway();
  const first = await agentFor(leader);
  leader.desire(assigned('a', script('process.exit(4)', { restart: 'never' })));
  await leader.status('a', { state: 'failed' });
  await first.stop();
  const before = leader.statuses.length;
  await agentFor(leader, { dataDir: first.dataDir });
  leader.desire(
    assigned('a', script('process.exit(4)', { restart: 'never' })),
    assigned('b', script(forever)),
  );
  await leader.status('b', { state: 'running' }, before);
  const later = leader.statuses.slice(before).filter(({ assignmentId }) => assignmentId === 'a');
  expect(new Set(later.map(({ state, exitCode }) => `${state} ${exitCode}`))).toEqual(new Set(['failed 4']));
});
