// Health checks of real processes, by an agent whose leader the test plays.

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Health } from '../../src/model/services/health.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { until } from '../e2e/until.ts';
import type { FakeGateway } from './fake-gateway.ts';
import { agentFor, assigned, forever, gateway, quick, script, temporaryDirectory } from './rig.ts';

async function checkingLeader(): Promise<FakeGateway> {
  const leader = await gateway();
  return leader;
}

const checked = (one: Assigned, health: Health): Assigned => ({ ...one, health });

/** Answers 200 while `file` exists, else 503. */
const server = (file: string): string => `const fs = require('node:fs');
  require('node:http').createServer((request, response) => {
    response.writeHead(fs.existsSync(${JSON.stringify(file)}) ? 200 : 503).end();
  }).listen(Number(process.env.PORT), '127.0.0.1');`;

const often = { everySeconds: 0.1, timeoutSeconds: 1 };

test('a replica is ready while its check passes, and says why it is not', async () => {
  const leader = await checkingLeader();
  const file = join(temporaryDirectory(), 'up');
  const { dataDir } = await agentFor(leader);
  const workload = script(server(file), { ports: [{ name: 'http' }] });
  leader.desire(checked(assigned('a', workload), { ready: { http: '/healthz', ...often } }));
  await leader.status('a', { state: 'running', ready: false });
  writeFileSync(file, '');
  const ready = await leader.status('a', { state: 'running', ready: true });
  rmSync(file);
  const port = ready.ports['http'];
  expect(await leader.status('a', { reason: 'NOT_READY' })).toMatchObject({
    ready: false,
    pid: ready.pid,
    message: `GET /healthz on port ${port} answered 503 three times`,
  });
  writeFileSync(file, '');
  await leader.status('a', { ready: true }, leader.statuses.length);
  await until('its log tells it', () => {
    const log = readFileSync(join(dataDir, 'logs', 'a.log'), 'utf8');
    return /^\[orion\] this replica is not ready: GET .*\n\[orion\] this replica is ready again\n$/.test(log);
  });
});

test('a replica that fails its live check is started again, with the reason', async () => {
  const leader = await checkingLeader();
  const file = join(temporaryDirectory(), 'up');
  writeFileSync(file, '');
  const { dataDir } = await agentFor(leader);
  const workload = script(server(file), { ports: [{ name: 'http' }] });
  const live = { http: '/livez', everySeconds: 0.1, failures: 2 };
  leader.desire(checked(assigned('a', workload), { live, startSeconds: 3_600 }));
  const { pid } = await leader.status('a', { state: 'running', ready: true });
  await until('the live check has passed', () =>
    readFileSync(join(dataDir, 'replicas', 'a.health'), 'utf8').includes('"hasLived":true'),
  );
  rmSync(file);
  expect(await leader.status('a', { state: 'stopping' })).toMatchObject({
    reason: 'UNHEALTHY',
    ready: false,
    message: expect.stringMatching(/^GET \/livez on port \d+ answered 503 twice$/),
  });
  const again = await leader.status('a', { state: 'running', restarts: 1 });
  expect(again.pid).not.toBe(pid);
});

test('a Node service says by a message that it is ready; that outlives the agent', async () => {
  const leader = await checkingLeader();
  const path = temporaryDirectory();
  const source = `const { fork } = require('node:child_process');
    if (process.argv[2] === 'child') process.send('from the child');
    else fork(__filename, ['child']).once('message', (text) => process.send(text + ': ready'));
    ${forever}`;
  writeFileSync(join(path, 'main.cjs'), source);
  const { command: _command, ...workload } = script('', { path, runtime: 'node' });
  const health = { ready: { message: 'from the child: ready' } };
  const agent = await agentFor(leader);
  leader.desire(checked(assigned('a', { ...workload, entry: 'main.cjs' }), health));
  const { pid } = await leader.status('a', { state: 'running', ready: true });
  await agent.stop();
  const told = leader.statuses.length;
  await agentFor(leader, { dataDir: agent.dataDir });
  await leader.status('a', { pid, ready: true }, told);
  expect(leader.statuses.slice(told).map(({ ready }) => ready)).not.toContain(false);
});

test('a command checks a replica in its folder and environment, and its output is told', async () => {
  const leader = await checkingLeader();
  const path = temporaryDirectory();
  await agentFor(leader);
  const workload = script(forever, { path, env: { WANTED: 'yes' } });
  const command = ['/bin/sh', '-c', 'echo "looked for $WANTED"; test -e "$WANTED"'];
  leader.desire(checked(assigned('a', workload), { ready: { command, ...often }, startSeconds: 1 }));
  expect(await leader.status('a', { reason: 'NOT_READY' })).toMatchObject({
    message: expect.stringMatching(
      /^the command \/bin\/sh exited with code 1 \w+ times; it wrote last:\nlooked for yes$/,
    ),
  });
  writeFileSync(join(path, 'yes'), '');
  await leader.status('a', { ready: true });
});

test('changed checks apply to the process that runs', async () => {
  const leader = await checkingLeader();
  await agentFor(leader);
  const one = assigned('a', script(forever));
  leader.desire(one);
  const { pid } = await leader.status('a', { state: 'running', ready: true });
  leader.desire(checked(one, { ready: { command: ['false'], ...often } }));
  await leader.status('a', { pid, ready: false, reason: 'NOT_READY' });
  const told = leader.statuses.length;
  leader.desire(one);
  await leader.status('a', { pid, ready: true }, told);
});

test('a replica that serves gets its signal only after clients had time to leave it', async () => {
  const leader = await checkingLeader();
  const file = join(temporaryDirectory(), 'signalled');
  const leaveMs = 300;
  await agentFor(leader, { timing: { ...quick, leaveMs } });
  const source = `require('node:net').createServer().listen(Number(process.env.PORT), '127.0.0.1');
    process.on('SIGTERM', () => {
      require('node:fs').writeFileSync(${JSON.stringify(file)}, String(Date.now()));
      process.exit();
    });`;
  const one = assigned('a', script(source, { ports: [{ name: 'http' }] }));
  leader.desire(one);
  await leader.status('a', { state: 'running', ready: true });
  const askedMs = Date.now();
  leader.desire({ ...one, desired: 'stopped' });
  await leader.status('a', { state: 'stopping', ready: false });
  await leader.status('a', { state: 'exited', reason: 'STOPPED' });
  expect(Number(readFileSync(file, 'utf8')) - askedMs).toBeGreaterThanOrEqual(leaveMs - 1);
});
