// Hooks run by an agent whose leader the test plays, with real processes and a server of the test's own.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Workload } from '../../src/model/objects.ts';
import type { HookAction, HookEnd } from '../../src/model/services/hooks.ts';
import type { AgentDown, AgentUp, Assigned } from '../../src/protocol/agent/agent.ts';
import { until } from '../e2e/until.ts';
import type { FakeGateway } from './fake-gateway.ts';
import {
  agentFor,
  assigned,
  forever,
  gateway,
  impatient,
  isPidAlive,
  quick,
  script,
  temporaryDirectory,
} from './rig.ts';

async function leaderWithHooks(): Promise<FakeGateway> {
  const leader = await gateway();
  return leader;
}

const sh = (text: string, options: Partial<HookAction> = {}): HookAction => ({
  command: ['/bin/sh', '-c', text],
  ...options,
});

const hooked = (workload: Workload, ...beforeStart: HookAction[]): Assigned => ({
  ...assigned('a', workload),
  hooks: { beforeStart },
});

const ends = (leader: FakeGateway): Extract<AgentUp, { type: 'hook.end' }>[] =>
  leader.messages.filter((message) => message.type === 'hook.end');

const nextEnd = (leader: FakeGateway, after = 0): Promise<HookEnd> =>
  until('the end of a hook', () => ends(leader)[after]?.end);

const run = (id: string, actions: HookAction[], fields: object = {}): AgentDown => ({
  type: 'hook.run',
  service: 'web',
  assignmentId: 'a',
  run: { id, hook: 'afterDeploy', revision: 3, actions, ...fields },
});

const textOf = (file: string): string => (existsSync(file) ? readFileSync(file, 'utf8') : '');

test('a replica says that it waits for beforeStart, until it starts', async () => {
  const leader = await leaderWithHooks();
  const path = temporaryDirectory();
  await agentFor(leader, { timing: impatient });
  leader.desire(hooked(script(forever, { path }), sh('until [ -e released ]; do sleep 0.02; done')));
  await leader.status('a', { reason: 'WAITING', message: 'it waits for its hook beforeStart' });
  writeFileSync(join(path, 'released'), '');
  expect(await leader.status('a', { state: 'running' })).not.toHaveProperty('reason');
});

test('beforeStart runs in folder and environment of a new replica; its output is in the log and the event', async () => {
  const leader = await leaderWithHooks();
  const path = temporaryDirectory();
  const { dataDir } = await agentFor(leader);
  const source = `console.log(require('node:fs').readFileSync('made', 'utf8').trim()); ${forever}`;
  const workload = script(source, { path, env: { WHO: 'me' }, ports: [{ name: 'http' }] });
  leader.desire(
    hooked(
      workload,
      sh('echo "$WHO $PORT" >> made; echo made for $ORION_HOOK > /dev/stderr'),
      sh('echo second'),
    ),
  );
  const { ports } = await leader.status('a', { state: 'running' });
  expect(await nextEnd(leader)).toMatchObject({
    kind: 'ended',
    hasPassed: true,
    words: '/bin/sh exited with code 0; /bin/sh exited with code 0',
    output: 'made for beforeStart\nsecond',
  });
  await until('the log has all of it', () => {
    const lines = textOf(join(dataDir, 'logs', 'a.log')).split('\n');
    return lines[1] === 'made for beforeStart' && lines[2] === 'second' && lines[4] === `me ${ports['http']}`;
  });
});

test('after a crash and with the next agent, a replica runs on without its hook', async () => {
  const leader = await leaderWithHooks();
  const path = temporaryDirectory();
  const agent = await agentFor(leader);
  leader.desire(hooked(script(forever, { path }), sh('echo x >> made')));
  const { pid = 0 } = await leader.status('a', { state: 'running' });
  process.kill(pid, 'SIGKILL');
  const again = await leader.status('a', { state: 'running', restarts: 1 });
  await agent.stop();
  const told = leader.statuses.length;
  await agentFor(leader, { dataDir: agent.dataDir });
  await leader.status('a', { state: 'running', ...(again.pid !== undefined && { pid: again.pid }) }, told);
  expect(textOf(join(path, 'made'))).toBe('x\n');
});

test('a replica whose hook fails after its retries does not start, and says why', async () => {
  const leader = await leaderWithHooks();
  const path = temporaryDirectory();
  const restartBackoff = { baseMs: 600_000, maxMs: 600_000 };
  await agentFor(leader, { timing: { ...quick, restartBackoff } });
  const workload = script(`require('node:fs').writeFileSync('started', '')`, { path });
  leader.desire(
    hooked(workload, sh('echo x >> tries; echo no database; exit 3', { retries: 1 }), sh('echo > next')),
  );
  expect(await leader.status('a', { state: 'failed' })).toMatchObject({
    reason: 'HOOK_FAILED',
    message: 'beforeStart failed: /bin/sh exited with code 3 at try 2; it wrote last:\nno database',
  });
  expect(textOf(join(path, 'tries'))).toBe('x\nx\n');
  expect([existsSync(join(path, 'started')), existsSync(join(path, 'next'))]).toEqual([false, false]);
});

test('a hook that takes too long ends with its whole group, and holds up no other replica', async () => {
  const leader = await leaderWithHooks();
  const path = temporaryDirectory();
  await agentFor(leader);
  const endless = sh('sleep 1000 & echo $! $$ > pids; wait', { timeoutSeconds: 0.5 });
  leader.desire(hooked(script(forever, { path }), endless), {
    ...assigned('b', script(forever)),
    hooks: { beforeStart: [sh('true')] },
  });
  await leader.status('b', { state: 'running' });
  expect(await leader.status('a', { state: 'failed' })).toMatchObject({
    message: 'beforeStart failed: /bin/sh took longer than 0.5 s',
  });
  const pids = textOf(join(path, 'pids')).trim().split(' ').map(Number);
  expect(pids).toHaveLength(2);
  await until('nothing of it lives', () => !pids.some(isPidAlive));
});

test('a command that is ended has not passed, whatever its exit code, and no other follows it', async () => {
  const leader = await leaderWithHooks();
  const path = temporaryDirectory();
  await agentFor(leader);
  const obliging = `trap 'exit 0' TERM; echo > began; while :; do sleep 0.05; done`;
  const next = sh('echo > next; exec sleep 1000');
  leader.desire(hooked(script(forever, { path }), sh(obliging, { timeoutSeconds: 0.5 }), next));
  const { message } = await leader.status('a', { state: 'failed' });
  expect(message).toMatch(/^beforeStart failed: \/bin\/sh took longer than 0.5 s/);
  const other = temporaryDirectory();
  const unwanted = { ...hooked(script(forever, { path: other }), sh(obliging), next), assignmentId: 'b' };
  leader.desire(unwanted);
  await until('the hook runs', () => existsSync(join(other, 'began')));
  leader.desire({ ...unwanted, desired: 'stopped' });
  await leader.status('b', { state: 'exited', reason: 'STOPPED' });
  expect([path, other].map((one) => existsSync(join(one, 'next')))).toEqual([false, false]);
});

test('a replica that is not wanted any more does not wait for its hook', async () => {
  const leader = await leaderWithHooks();
  const path = temporaryDirectory();
  await agentFor(leader);
  const one = hooked(script(forever, { path }), sh('echo $$ > pid; exec sleep 1000'));
  leader.desire(one);
  const pid = await until('the hook runs', () => Number(textOf(join(path, 'pid'))) || undefined);
  leader.desire({ ...one, desired: 'stopped' });
  await leader.status('a', { state: 'exited', reason: 'STOPPED' });
  expect(isPidAlive(pid)).toBe(false);
});

test('a run that the leader asks for is started once, and its end is told each time', async () => {
  const leader = await leaderWithHooks();
  const path = temporaryDirectory();
  const agent = await agentFor(leader);
  leader.desire(assigned('a', script(forever, { path })));
  await leader.status('a', { state: 'running' });
  const deploy = run('r1', [sh('echo "$ORION_REVISION $ORION_REASON" >> made')], { reason: 'it crashed' });
  leader.broadcast(deploy);
  leader.broadcast(deploy);
  expect(await nextEnd(leader)).toMatchObject({ hasPassed: true });
  leader.broadcast(deploy);
  expect(await nextEnd(leader, 1)).toEqual(await nextEnd(leader));
  await agent.stop();
  await agentFor(leader, { dataDir: agent.dataDir });
  await until('the next agent is there', () => leader.hellos.length === 2);
  leader.broadcast(deploy);
  expect(await nextEnd(leader, 2)).toEqual(await nextEnd(leader));
  expect(textOf(join(path, 'made'))).toBe('3 it crashed\n');
});

test('a run that ended with its agent is unknown, and one without its replica was not started', async () => {
  const leader = await leaderWithHooks();
  const path = temporaryDirectory();
  const agent = await agentFor(leader);
  await until('the agent is there', () => leader.hellos.length === 1);
  leader.broadcast(run('r0', [sh('true')]));
  expect(await nextEnd(leader)).toEqual({ kind: 'notStarted' });
  leader.desire(assigned('a', script(forever, { path })));
  await leader.status('a', { state: 'running' });
  const endless = run('r1', [sh('echo $$ >> pid; exec sleep 1000')]);
  leader.broadcast(endless);
  const pid = await until('the hook runs', () => Number(textOf(join(path, 'pid'))) || undefined);
  await agent.stop();
  await agentFor(leader, { dataDir: agent.dataDir });
  await until('the next agent is there', () => leader.hellos.length === 2);
  leader.broadcast(endless);
  expect(await nextEnd(leader, 1)).toMatchObject({ kind: 'unknown' });
  await until('it has ended', () => !isPidAlive(pid));
  expect(textOf(join(path, 'pid'))).toBe(`${pid}\n`);
});

test('a request tells what happened, or what the hook says, with variables of the replica', async () => {
  const asked: { readonly line: string; readonly body: string; readonly key: unknown }[] = [];
  const server = createServer((request, response) => {
    let body = '';
    request.on('data', (data: Buffer) => (body += data.toString()));
    request.on('end', () => {
      asked.push({ line: `${request.method} ${request.url}`, body, key: request.headers['x-key'] });
      response.writeHead(asked.length === 1 ? 500 : 204).end(asked.length === 1 ? 'busy' : undefined);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const leader = await leaderWithHooks();
  await agentFor(leader);
  leader.desire(assigned('a', script(forever, { env: { KEY: 's3', SAID: 'a "b"' } })));
  await leader.status('a', { state: 'running' });
  const own = { url: `http://${host}/own`, headers: { 'X-Key': '${KEY}' }, body: '{"text":"${SAID}"}' };
  leader.broadcast(run('r1', [{ http: { url: `http://${host}/hook` }, retries: 1 }, { http: own }]));
  expect(await nextEnd(leader)).toMatchObject({
    hasPassed: true,
    words: `POST ${host} answered 204 at try 2; POST ${host} answered 204`,
  });
  const facts = { hook: 'afterDeploy', service: 'web', revision: 3, text: 'web: revision 3 is deployed' };
  expect(asked.map(({ line }) => line)).toEqual(['POST /hook', 'POST /hook', 'POST /own']);
  expect(JSON.parse(asked[1]?.body ?? '')).toMatchObject(facts);
  expect(asked[2]).toMatchObject({ key: 's3', body: '{"text":"a \\"b\\""}' });
  const bad = { url: `http://${host}/\${NONE}` };
  leader.broadcast(run('r2', [{ http: bad }]));
  expect(await nextEnd(leader, 1)).toMatchObject({
    hasPassed: false,
    words: `POST ${host} was not sent: the replica has no variable NONE`,
  });
});

test('an agent that was killed leaves no hook to the next one', async () => {
  const { endLeft } = await import('../../agent/hooks/left-programs.ts');
  const { spawn } = await import('node:child_process');
  const start = (env: Record<string, string>): number =>
    spawn('sleep', ['1000'], {
      env: { PATH: '/usr/bin:/bin', ORION_AGENT_ID: 'agent-x', ...env },
      stdio: 'ignore',
    }).pid ?? 0;
  const [hook, replica] = [
    start({ ORION_HOOK: 'afterDeploy' }),
    start({ ORION_HOOK: 'set by a program', ORION_ASSIGNMENT_ID: 'a' }),
  ];
  onTestFinished(() => void process.kill(replica, 'SIGKILL'));
  await until('both run', () => [hook, replica].every((pid) => textOf(`/proc/${pid}/comm`) === 'sleep\n'));
  endLeft('agent-x', 'ORION_HOOK=');
  await until('the hook has ended', () => !isPidAlive(hook));
  expect(isPidAlive(replica)).toBe(true);
});
