// Agents with the real proxy of this build.

import { fork } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import * as net from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ProxyLink } from '../../agent/network/proxy-link.ts';
import { proxySocket } from '../../agent/network/proxy-socket.ts';
import { randomHex } from '../../src/lib/hash.ts';
import type { NetworkRowOf, NetworkRows } from '../../src/model/network/network-rows.ts';
import { urlOfService } from '../../src/model/network/service-address.ts';
import { soleSocketOf } from '../../src/platform/net/sole-socket.ts';
import type { AgentUp } from '../../src/protocol/agent/agent.ts';
import { until } from '../e2e/until.ts';
import { freePort } from '../transport/free-port.ts';
import type { FakeGateway } from './fake-gateway.ts';
import {
  agentFor,
  assigned,
  gateway,
  impatient,
  killServices,
  quick,
  script,
  temporaryDirectory,
} from './rig.ts';

const speaker = script(
  "require('net').createServer((one) => one.on('error', () => {}).end(process.env.SAYS)).listen(process.env.PORT)",
  { ports: [{ name: 'tcp' }] },
);

/** A leader of a cluster of its own, whose service `web` is published at the port. */
async function cluster(
  row: Partial<NetworkRowOf['service']> = {},
): Promise<{ leader: FakeGateway; port: number }> {
  const leader = await gateway();
  leader.clusterId = `cluster-${randomHex(4)}`;
  const port = await freePort();
  const greet = leader.greet;
  leader.greet = (socket) => {
    greet(socket);
    leader.say(socket, message(leader, { 'service/web': { ...published(port), ...row } }));
  };
  return { leader, port };
}

const published = (port: number): NetworkRowOf['service'] => ({
  ports: [{ name: 'tcp', protocol: 'tcp', port, publish: port }],
  replicas: [],
});

function message({ epoch, term, version }: FakeGateway, rows: NetworkRows) {
  return { type: 'network', version: { epoch, term, version }, complete: true, rows } as const;
}

async function ask(port: number): Promise<string> {
  let text = '';
  for await (const data of net.connect(port, '127.0.0.1')) text += String(data);
  return text;
}

/** Resolves once the program behind a published port answers. */
const answer = (port: number): Promise<string> => until('a replica answers', () => ask(port));

/** Whether the cluster has a proxy on this machine. */
const hasProxy = ({ clusterId }: Pick<FakeGateway, 'clusterId'>): boolean =>
  soleSocketOf(proxySocket(clusterId)) !== undefined;

const saying = (text: string) => assigned('web-0-1', { ...speaker, env: { SAYS: text } });

test('the proxy serves while agents come and go, and ends with the last one that takes its services along', async () => {
  const { leader, port } = await cluster();
  leader.desire(saying('hello'));
  const first = await agentFor(leader);
  expect(await answer(port)).toBe('hello');
  const told = await until('the leader knows the proxy', () =>
    leader.messages.findLast(
      (one): one is Extract<AgentUp, { type: 'proxy' }> =>
        one.type === 'proxy' && one.proxy.port !== undefined,
    ),
  );
  expect(told.proxy.port).toBeGreaterThan(0);
  const second = await agentFor(leader, { nodeId: 'node-2' });
  await first.stop();
  expect(await ask(port)).toBe('hello');
  await second.stopAll();
  expect(await ask(port)).toBe('hello'); // node-1 has not left
  const again = await agentFor(leader, { dataDir: first.dataDir });
  await again.stopAll();
  await until('the proxy has ended', () => !hasProxy(leader));
});

test('rows that arrive during a shutdown start no proxy again', async () => {
  const { leader, port } = await cluster();
  const agent = await agentFor(leader);
  await until('the leader knows the proxy', () =>
    leader.messages.some((one) => one.type === 'proxy' && one.proxy.port !== undefined),
  );
  const ended = agent.shutDown();
  await until('the proxy has ended', () => !hasProxy(leader));
  leader.broadcast(message(leader, { 'service/web': published(port) }));
  await expect(until('another proxy runs', () => hasProxy(leader), 1_500)).rejects.toThrow(
    'another proxy runs',
  );
  leader.broadcast({ type: 'shutdown' });
  await ended;
});

test('a replica of a waking service serves as soon as it listens, however young it is', async () => {
  const { leader, port } = await cluster({ onDemand: 'waking' });
  const agent = await agentFor(leader, { timing: { ...quick, aliveMs: 600_000, stableMs: 700_000 } });
  const held = answer(port);
  await until('the leader hears of the demand', () =>
    leader.messages.some((one) => one.type === 'demand' && 'web' in one.demand.used),
  );
  leader.desire(saying('hello'));
  expect(await held).toBe('hello');
  await agent.stopAll();
});

test('so does the replacement of the last replica of a service', async () => {
  const { leader, port } = await cluster({ recovering: true });
  const agent = await agentFor(leader, { timing: { ...quick, aliveMs: 600_000, stableMs: 700_000 } });
  await until('the agent has the rows', () => hasProxy(leader));
  leader.desire(saying('hello'));
  expect(await answer(port)).toBe('hello');
  await agent.stopAll();
});

test('a replica starts once it reaches the services on which it depends, at the URLs that it gets', async () => {
  const { leader, port } = await cluster();
  const program = script(
    "const { hostname, port } = new URL(process.env.ORION_URL_WEB); require('net').connect(port, hostname).on('connect', () => process.exit(7))",
    { restart: 'never' },
  );
  const urls = { web: urlOfService('web', { protocol: 'tcp', port: port + 1 }) }; // as of before
  leader.desire({ ...assigned('front-0-2', program), service: 'front', urls });
  const agent = await agentFor(leader);
  await leader.status('front-0-2', { state: 'failed', exitCode: 7 });
  await agent.stopAll();
});

test('a replica says that it waits for the proxy, until that listens', async () => {
  const leader = await gateway();
  const port = await freePort();
  leader.desire({ ...saying('hello'), urls: { db: `tcp://127.0.0.1:${port}` } });
  await agentFor(leader, { timing: impatient });
  await leader.status('web-0-1', { reason: 'WAITING', message: 'it waits for the proxy of its node' });
  const proxy = net.createServer((socket) => socket.destroy()).listen(port, '127.0.0.1');
  onTestFinished(() => void proxy.close());
  expect(await leader.status('web-0-1', { state: 'running' })).not.toHaveProperty('reason');
});

test('after a reboot without any peer, services are reached as before; another proxy follows one that was killed', async () => {
  const { leader, port } = await cluster();
  leader.desire(saying('hello'));
  const dataDir = temporaryDirectory();
  const before = await agentFor(leader, { dataDir });
  await answer(port);
  await before.stopAll();
  await until('the proxy has ended', () => !hasProxy(leader));
  await leader.close();
  const after = await agentFor(leader, { dataDir, timing: { ...quick, launchHoldMs: 0 } });
  expect(await answer(port)).toBe('hello');
  const [pid] = pidsOfProxy(leader);
  process.kill(pid ?? 0, 'SIGKILL');
  expect(await answer(port)).toBe('hello');
  expect(pidsOfProxy(leader)).not.toContain(pid);
  await after.stopAll();
});

test('an agent that moves to another cluster uses the proxy of that one, and the old one ends', async () => {
  const { leader, port } = await cluster();
  leader.desire(saying('hello'));
  const first = await agentFor(leader);
  await answer(port);
  await first.stop();
  const { clusterId } = leader;
  leader.clusterId = `cluster-${randomHex(4)}`;
  leader.version = 0;
  leader.desire(saying('hello'));
  const moved = await agentFor(leader, { dataDir: first.dataDir, acceptCluster: leader.clusterId });
  await until('the old proxy has ended', () => !hasProxy({ clusterId }));
  expect(await answer(port)).toBe('hello');
  expect(hasProxy(leader)).toBe(true);
  await moved.stopAll();
});

test('a proxy whose agent was killed ends when the directory of the agent is removed', async () => {
  const { leader, port } = await cluster();
  leader.desire(saying('hello'));
  const dataDir = temporaryDirectory();
  const options = { peers: [leader.url], nodeId: 'node-1', dataDir, labels: {}, timing: quick };
  const agent = fork(new URL('../../dist/test/agent/agent-process.js', import.meta.url), [
    JSON.stringify(options),
  ]);
  onTestFinished(() => killServices(leader));
  await answer(port);
  agent.kill('SIGKILL');
  await once(agent, 'exit');
  expect(await ask(port)).toBe('hello');
  fs.rmSync(dataDir, { recursive: true });
  await until('the proxy has ended', () => !hasProxy(leader));
});

test('an agent tells why no proxy runs, also when the log of the proxy is gone', async () => {
  const directory = temporaryDirectory();
  const path = join(directory, 'socket');
  const program = join(directory, 'proxy.mjs');
  fs.writeFileSync(
    program,
    "import { rmSync } from 'node:fs'; rmSync(`${process.argv[2]}.log`); process.exit(3);",
  );
  const problem = await new Promise((onProblem) => {
    const link = new ProxyLink({
      path: () => path,
      program,
      greeting: () => [],
      onMessage: () => {},
      onProblem,
      fraction: () => 0,
      log: () => {},
    });
    onTestFinished(() => link.close());
    link.open();
  });
  expect(problem).toBe(`The proxy of this machine does not run: it ended with code 3; see ${path}.log`);
});

/** Of its cluster, on this machine. */
function pidsOfProxy({ clusterId }: FakeGateway): readonly number[] {
  const socket = proxySocket(clusterId);
  return fs
    .readdirSync('/proc')
    .filter((name) => {
      try {
        return fs.readFileSync(`/proc/${name}/cmdline`, 'utf8').split('\0').includes(socket);
      } catch {
        return false; // No process, or none any more.
      }
    })
    .map(Number);
}
