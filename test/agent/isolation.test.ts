// Services that must not run twice, on a node that lost contact: `onIsolation: stop`.

import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startGuard } from '../../agent/guard.ts';
import { bootSeconds, Lease } from '../../agent/lease.ts';
import { identify } from '../../agent/process-table.ts';
import { present } from '../../src/lib/assert.ts';
import type { Assigned } from '../../src/protocol/agent.ts';
import { until } from '../e2e/until.ts';
import {
  agentFor,
  assigned,
  forever,
  gateway,
  isPidAlive,
  killServices,
  quick,
  script,
  temporaryDirectory,
} from './rig.ts';

const once = (id: string): Assigned => ({ ...assigned(id, script(forever)), onIsolation: 'stop', fence: 7 });
const lease = { overMs: 1_000, killMs: 60_000 };

test('it stops when the node loses contact, others run on, and both run once the leader is back', async () => {
  const leader = await gateway();
  leader.desire(once('single'), assigned('other', script(forever), 1));
  await agentFor(leader, { timing: { ...quick, lease } });
  const { pid: single = 0 } = await leader.status('single', { state: 'running' });
  const { pid: other = 0 } = await leader.status('other', { state: 'running' });
  for (const agentId of leader.agentIds) {
    onTestFinished(() => rmSync(new Lease(agentId, lease, () => {}).file, { force: true }));
  }
  leader.greet = (socket) => socket.close();
  leader.drop();
  await until('it is stopped', () => !isPidAlive(single));
  expect(isPidAlive(other)).toBe(true);
  leader.greet = (socket) => leader.welcome(socket);
  await until('it runs again', () =>
    leader.statuses.some(
      ({ assignmentId, state, pid }) => assignmentId === 'single' && state === 'running' && pid !== single,
    ),
  );
  expect(isPidAlive(other)).toBe(true);
});

test('it is reported as isolated while it may start again, and as stopped once the leader asks for that', async () => {
  const leader = await gateway();
  leader.desire(once('single'));
  await agentFor(leader, { timing: { ...quick, lease: { ...lease, overMs: 0 } } });
  await leader.status('single', { state: 'exited', reason: 'ISOLATED' });
  leader.desire({ ...once('single'), desired: 'stopped' });
  await leader.status('single', { state: 'exited', reason: 'STOPPED' });
  expect(leader.statuses.at(-1)).toMatchObject({ assignmentId: 'single', reason: 'STOPPED' });
  for (const agentId of leader.agentIds) rmSync(new Lease(agentId, lease, () => {}).file, { force: true });
});

test('a changed `onIsolation` applies to the process that runs', async () => {
  const leader = await gateway();
  const { onIsolation: _onIsolation, ...free } = once('former');
  leader.desire(once('former'), assigned('later', script(forever), 1));
  await agentFor(leader, { timing: { ...quick, lease } });
  const { pid: former = 0 } = await leader.status('former', { state: 'running' });
  const { pid: later = 0 } = await leader.status('later', { state: 'running' });
  const [file] = [...leader.agentIds].map((agentId) => new Lease(agentId, lease, () => {}).file);
  onTestFinished(() => rmSync(file ?? '', { force: true }));
  await until('the guard runs', () => existsSync(`${file}-former`));
  leader.desire(free, { ...assigned('later', script(forever), 1), onIsolation: 'stop' });
  await until('another one is guarded', () => existsSync(`${file}-later`) && !existsSync(`${file}-former`));
  leader.greet = (socket) => socket.close();
  leader.drop();
  await until('it is stopped', () => !isPidAlive(later));
  expect(isPidAlive(former)).toBe(true);
});

test('it runs on while an agent is restarted, and its replacement knows its fence', async () => {
  const leader = await gateway();
  const directory = temporaryDirectory();
  const file = join(directory, 'fence');
  const workload = script(`require('fs').writeFileSync('${file}', process.env.ORION_FENCE); ${forever}`);
  leader.desire({ ...once('single'), workload });
  const timing = { ...quick, lease: { overMs: 60_000, killMs: 61_000 } };
  const first = await agentFor(leader, { timing });
  const { pid = 0 } = await leader.status('single', { state: 'running' });
  await until('it knows its fence', () => readFileSync(file, 'utf8') === '7');
  await first.stop();
  await agentFor(leader, { dataDir: first.dataDir, timing });
  await until(
    'it is reported by the second agent',
    () => leader.hellos.length === 2 && leader.statuses.at(-1),
  );
  expect(leader.statuses.at(-1)).toMatchObject({ assignmentId: 'single', state: 'running', pid });
  for (const agentId of leader.agentIds) rmSync(new Lease(agentId, lease, () => {}).file, { force: true });
  killServices(leader);
});

test('without any agent, the guard kills the replica when the lease is over, and ends with it', async () => {
  const leaseFile = join(temporaryDirectory(), 'lease');
  const end = (inSeconds: number): void =>
    writeFileSync(leaseFile, `${Math.round((bootSeconds() + inSeconds) * 100)}\n`);
  end(1_000);
  const child = spawn('sleep', ['1000'], { stdio: 'ignore' });
  onTestFinished(() => void child.kill('SIGKILL'));
  const ended = new Promise((resolve) => child.once('exit', (_code, signal) => resolve(signal)));
  const process = present(identify(child.pid ?? 0), 'it runs');
  startGuard({ process, leaseFile, mark: 4_711, assignmentId: 'a' });
  const own = `${leaseFile}-a`;
  const guard = await until('the guard runs', () => existsSync(own) && readFileSync(own, 'utf8').trim());
  startGuard({ process, leaseFile, mark: 4_711, assignmentId: 'a' });
  await until('another guard took its place', () => !isPidAlive(Number(guard)));
  expect(isPidAlive(process.pid)).toBe(true);
  end(-1);
  expect(await ended).toBe('SIGKILL');
  await until('the guard has ended', () => !existsSync(own));
});

test('a lease that cannot be written is over until it can', () => {
  const told: string[] = [];
  const one = new Lease(`of-test-${process.pid}`, lease, (_fields, message) => told.push(message));
  onTestFinished(() => rmSync(one.file, { force: true }));
  expect(one.isOver).toBe(true);
  one.renew(bootSeconds());
  expect(one.isOver).toBe(false);
  mkdirSync(`${one.file}.new`);
  one.publish();
  one.renew(bootSeconds());
  expect([one.isOver, told.length]).toEqual([true, 1]);
  rmdirSync(`${one.file}.new`);
  one.renew(bootSeconds());
  expect(one.isOver).toBe(false);
});
