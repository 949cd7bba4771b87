// Services that must not run twice, on a node that lost contact: `onIsolation: stop`.

import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { bootSeconds, Lease } from '../../agent/replicas/lease.ts';
import { endGuard, type Guarded, guardFileOf, startGuard } from '../../agent/runtimes/process/lease-guard.ts';
import { identify, markOf } from '../../agent/runtimes/process/process-table.ts';
import { present } from '../../src/lib/assert.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { until } from '../e2e/until.ts';
import {
  agentFor,
  assigned,
  forever,
  gateway,
  isPidAlive,
  leaseFileOf,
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

test('a welcome without assignments does not start it again: it may run elsewhere by now', async () => {
  const leader = await gateway();
  leader.desire(once('single'));
  await agentFor(leader, { timing: { ...quick, lease } });
  const { pid = 0 } = await leader.status('single', { state: 'running' });
  leader.greet = (socket) => socket.close();
  leader.drop();
  await until('it is stopped', () => !isPidAlive(pid));
  const [leaseFile = ''] = [...leader.agentIds].map(leaseFileOf);
  const expired = readFileSync(leaseFile, 'utf8');
  const { clusterId, url } = leader;
  leader.greet = (socket) =>
    leader.say(socket, { type: 'welcome', protocol: 1, clusterId, heartbeatMs: 60_000, peers: [url] });
  await leader.status('single', { reason: 'ISOLATED' });
  expect(readFileSync(leaseFile, 'utf8')).toBe(expired);
});

test('it is reported as isolated while it may start again, and as stopped once the leader asks for that', async () => {
  const leader = await gateway();
  leader.desire(once('single'));
  await agentFor(leader, { timing: { ...quick, lease: { ...lease, overMs: 0 } } });
  await leader.status('single', { state: 'exited', reason: 'ISOLATED' });
  leader.desire({ ...once('single'), desired: 'stopped' });
  await leader.status('single', { state: 'exited', reason: 'STOPPED' });
  expect(leader.statuses.at(-1)).toMatchObject({ assignmentId: 'single', reason: 'STOPPED' });
});

test('a changed `onIsolation` applies to the process that runs', async () => {
  const leader = await gateway();
  const { onIsolation: _onIsolation, ...free } = once('former');
  leader.desire(once('former'), assigned('later', script(forever), 1));
  await agentFor(leader, { timing: { ...quick, lease } });
  const { pid: former = 0 } = await leader.status('former', { state: 'running' });
  const { pid: later = 0 } = await leader.status('later', { state: 'running' });
  const [leaseFile = ''] = [...leader.agentIds].map(leaseFileOf);
  const isGuarded = (assignmentId: string, pid: number): boolean =>
    existsSync(guardFileOf({ leaseFile, assignmentId, process: present(identify(pid), 'it runs') }));
  await until('the guard runs', () => isGuarded('former', former));
  leader.desire(free, { ...assigned('later', script(forever), 1), onIsolation: 'stop' });
  await until('another one is guarded', () => isGuarded('later', later) && !isGuarded('former', former));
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
});

/** Guards without an agent, with a lease that lasts until `endLease`. */
function guardRig() {
  const leaseFile = join(temporaryDirectory(), 'lease');
  const end = (inSeconds: number): void =>
    writeFileSync(leaseFile, `${Math.round((bootSeconds() + inSeconds) * 100)}\n`);
  end(1_000);
  const replica = { leaseFile, assignmentId: 'a', mark: markOf(leaseFile, 'a') };
  const run = () => {
    const marked = `ulimit -S -w ${replica.mark} || ulimit -S -x ${replica.mark}; exec sleep 1000`;
    const child = spawn('/bin/sh', ['-c', marked], { stdio: 'ignore' });
    onTestFinished(() => void child.kill('SIGKILL'));
    const ended = new Promise((resolve) => child.once('exit', (_code, signal) => resolve(signal)));
    return { child, ended, guarded: { ...replica, process: present(identify(child.pid ?? 0), 'it runs') } };
  };
  return { starting: { ...replica, process: undefined }, run, endLease: () => end(-1) };
}

/** The pid of the guard of a process, once that runs. */
const guardOf = (guarded: Guarded): Promise<number> =>
  until('the guard runs', () => Number(readFileSync(guardFileOf(guarded), 'utf8')) || false);

test('without any agent, the guard kills the replica when the lease is over, and ends with it', async () => {
  const { run, endLease } = guardRig();
  const { ended, guarded } = run();
  startGuard(guarded);
  const guard = await guardOf(guarded);
  startGuard(guarded);
  await until('another guard took its place', () => !isPidAlive(guard));
  expect(isPidAlive(guarded.process.pid)).toBe(true);
  endLease();
  expect(await ended).toBe('SIGKILL');
  await until('the guard has ended', () => !existsSync(guardFileOf(guarded)));
});

test('the guard of a crashed process may end after the next one started, which stays guarded', async () => {
  const { run, endLease } = guardRig();
  const crashed = run();
  startGuard(crashed.guarded);
  const slow = await guardOf(crashed.guarded);
  process.kill(slow, 'SIGSTOP');
  crashed.child.kill('SIGKILL');
  await crashed.ended;
  const { ended, guarded } = run();
  startGuard(guarded);
  await until('it has a guard of its own', async () => (await guardOf(guarded)) !== slow);
  process.kill(slow, 'SIGCONT');
  await until('the first guard has ended', () => !isPidAlive(slow));
  expect(existsSync(guardFileOf(guarded))).toBe(true);
  endLease();
  expect(await ended).toBe('SIGKILL');
});

test('the guard of a start kills a process that no agent has learned of', async () => {
  const { starting, run, endLease } = guardRig();
  startGuard(starting);
  onTestFinished(() => endGuard(starting));
  const { ended } = run();
  endLease();
  expect(await ended).toBe('SIGKILL');
});

test('the guard of a process replaces that of its start', () => {
  const { starting, run } = guardRig();
  startGuard(starting);
  expect(existsSync(guardFileOf(starting))).toBe(true);
  startGuard(run().guarded);
  expect(existsSync(guardFileOf(starting))).toBe(false);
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
