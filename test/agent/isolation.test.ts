// Services that must not run twice, on a node that lost contact: `onIsolation: stop`.

import { spawn } from 'node:child_process';
import { mkdirSync, readFileSync, rmdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { bootSeconds, Lease } from '../../agent/replicas/lease.ts';
import { identify, markOf } from '../../agent/runtimes/process/process-table.ts';
import { present } from '../../src/lib/assert.ts';
import { readOr } from '../../src/platform/process/proc-files.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { until } from '../e2e/until.ts';
import type { FakeGateway } from './fake-gateway.ts';
import {
  agentFor,
  agentProcess,
  assigned,
  forever,
  gateway,
  guardsOf,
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
  const isGuarded = (pid: number): boolean =>
    guardsOf(leaseFile).some((guard) => readOr(`/proc/${guard}/cmdline`).includes(` '${pid}' `));
  await until('the guard runs', () => isGuarded(former));
  leader.desire(free, { ...assigned('later', script(forever), 1), onIsolation: 'stop' });
  await until('another one is guarded', () => isGuarded(later) && !isGuarded(former));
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

function cutOff(leader: FakeGateway): () => void {
  leader.greet = (socket) => socket.close();
  leader.drop();
  return () => void (leader.greet = (socket) => leader.welcome(socket));
}

const isolationReports = (leader: FakeGateway) =>
  leader.messages.filter((message) => message.type === 'isolation');

test('a long lease outlasts the short one, and the stop is reported until the leader has recorded it', async () => {
  const leader = await gateway();
  leader.desire(once('short'), { ...once('long'), service: 'db', leaseSeconds: 300 });
  await agentFor(leader, { timing: { ...quick, lease: { overMs: 2_000, killMs: 2_500 } } });
  const { pid: short = 0 } = await leader.status('short', { state: 'running' });
  const { pid: long = 0 } = await leader.status('long', { state: 'running' });
  const reconnect = cutOff(leader);
  await until('the short lease has ended', () => !isPidAlive(short));
  reconnect();
  await until('the report is repeated', () => isolationReports(leader).length >= 2);
  const [first, second] = isolationReports(leader);
  expect([first?.services, second, isPidAlive(long)]).toEqual([['web'], first, true]);
});

test('at the end of a long lease, a database is asked to stop after its client, even if that ignores the signal', async () => {
  const leader = await gateway();
  const file = join(temporaryDirectory(), 'signals');
  const member = (service: string, delayMs: number): Assigned => {
    const note = (text: string): string => `require('fs').appendFileSync('${file}', '${text}')`;
    const program = script(
      `process.on('SIGTERM', () => setTimeout(() => ${note(`${service} `)}, ${delayMs})); ${note('.')}; ${forever}`,
    );
    const workload = { ...program, app: 'shop', stop: { signal: 'SIGTERM', graceSeconds: 600 } } as const;
    return { ...once(service), service, workload, leaseSeconds: 18 };
  };
  leader.desire(member('db', 0), { ...member('web', 100), dependencies: ['db'] });
  await agentFor(leader, { timing: { ...quick, lease: { overMs: 1_000, killMs: 2_000 } } });
  const { pid = 0 } = await leader.status('db', { state: 'running' });
  await until('both handle the signal', () => readOr(file) === '..');
  cutOff(leader);
  await until('it is killed', () => !isPidAlive(pid));
  expect(readOr(file)).toBe('..web db ');
});

test('a replica that was killed while no agent ran is reported by the next one', async () => {
  const leader = await gateway();
  leader.desire(once('single'));
  const dataDir = temporaryDirectory();
  const first = agentProcess(leader, dataDir);
  const { pid = 0 } = await leader.status('single', { state: 'running' });
  await first.kill();
  await until('the guard has killed it', () => !isPidAlive(pid));
  await agentFor(leader, { dataDir });
  expect(await until('it is reported', () => isolationReports(leader)[0])).toMatchObject({
    services: ['web'],
  });
});

/** A lease without an agent, which is renewed until `endLease`. */
function guardRig() {
  const one = new Lease('agent', { overMs: 1_000, killMs: 2_000 }, () => {}, temporaryDirectory());
  one.renew(bootSeconds());
  const renewals = setInterval(() => one.renew(bootSeconds()), 50);
  onTestFinished(() => clearInterval(renewals));
  one.guard.takeCharge();
  const run = (replica: Assigned, { isKnown = true } = {}) => {
    const mark = markOf(one.file, replica.assignmentId);
    const child = spawn('/bin/sh', ['-c', `ulimit -S -w ${mark} || ulimit -S -x ${mark}; exec sleep 1000`], {
      stdio: 'ignore',
    });
    onTestFinished(() => void child.kill('SIGKILL'));
    const handle = present(identify(child.pid ?? 0), 'it runs');
    one.enforce(replica, { mark, handle: isKnown ? handle : undefined });
    return {
      pid: handle.pid,
      ended: new Promise((resolve) => child.once('exit', (_code, signal) => resolve(signal))),
    };
  };
  const guards = (): Promise<number[]> =>
    until('one guard runs', () => {
      const pids = guardsOf(one.file);
      return pids.length === 2 && pids;
    });
  return { lease: one, run, guards, endLease: () => clearInterval(renewals) };
}

test('one guard kills each replica at the end of its lease, also one that no agent has learned of', async () => {
  const { run, guards, endLease } = guardRig();
  const [known, unknown] = [run(once('a')), run(once('b'), { isKnown: false })];
  const long = run({ ...once('c'), leaseSeconds: 300 });
  await guards();
  endLease();
  expect([await known.ended, await unknown.ended, isPidAlive(long.pid)]).toEqual([
    'SIGKILL',
    'SIGKILL',
    true,
  ]);
});

test.each([0, 1])(
  'the guard outlives the death of its process %i, and ends with its last replica',
  async (at) => {
    const { lease: one, run, guards, endLease } = guardRig();
    const { ended } = run(once('a'));
    process.kill((await guards())[at]!, 'SIGKILL');
    endLease();
    expect(await ended).toBe('SIGKILL');
    await until('the guard has ended', () => guardsOf(one.file).length === 0);
  },
);

test('an agent replaces a guard that was killed as a whole', async () => {
  const leader = await gateway();
  leader.desire(once('single'));
  await agentFor(leader);
  await leader.status('single', { state: 'running' });
  const [file = ''] = [...leader.agentIds].map(leaseFileOf);
  await until('the guard runs', () => guardsOf(file).length === 2);
  const killed = guardsOf(file);
  for (const pid of killed) process.kill(pid, 'SIGKILL');
  await until('another guard runs', () => guardsOf(file).filter((pid) => !killed.includes(pid)).length === 2);
});

test('renewals do not count for a replica that has left the set', async () => {
  const { lease: one, run } = guardRig();
  const [left, staying] = [run(once('a')), run(once('b'))];
  one.stopRenewing(once('a'), { isInherited: false });
  expect([await left.ended, isPidAlive(staying.pid)]).toEqual(['SIGKILL', true]);
});

test('a machine that has just booted has no lease, however long that is', () => {
  const one = new Lease('agent', lease, () => {}, temporaryDirectory());
  expect(one.stageOf({ ...once('a'), leaseSeconds: 2 ** 31 })).toBe('ended');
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
