// Static sites share a process, and still start, fail and stop one by one.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import type { Workload } from '../../src/model/objects.ts';
import { describeHolder } from '../../src/platform/net/port-holder.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { until } from '../e2e/until.ts';
import { ask } from '../proxy/http/rig.ts';
import type { FakeGateway } from './fake-gateway.ts';
import {
  agentFor,
  agentProcess,
  assigned,
  gateway,
  isPidAlive,
  quick,
  script,
  temporaryDirectory,
} from './rig.ts';

/** Its page is its name. */
function site(name: string, workload: Partial<Workload> = {}): Assigned {
  const path = temporaryDirectory();
  writeFileSync(join(path, 'index.html'), name);
  const { command: _command, ...rest } = script('', { path, ports: [{ name: 'http' }], ...workload });
  return { ...assigned(name, { ...rest, runtime: 'static' }), service: name };
}

async function leaderOf(...sites: readonly Assigned[]): Promise<FakeGateway> {
  const leader = await gateway();
  leader.desire(...sites);
  return leader;
}

/** Waits until the site serves its page. `server` is the pid of the process that listens. */
async function serving(
  leader: FakeGateway,
  name: string,
  restarts = 0,
): Promise<Record<'pid' | 'port' | 'server', number>> {
  const { pid, ports } = await leader.status(name, { state: 'running', ready: true, restarts });
  const port = present(ports['http'], 'a site has a port');
  expect((await ask(port, '/')).body).toBe(name);
  const server = present(/\d+/.exec(describeHolder(port) ?? '')?.[0], 'a process listens');
  return { pid: present(pid, 'it runs'), port, server: Number(server) };
}

const logged = (dataDir: string, name: string, text: string): Promise<unknown> =>
  until(`${name} logs ${text}`, () =>
    readFileSync(join(dataDir, 'logs', `${name}.log`), 'utf8').includes(text),
  );

test('sites without limits share a process, and fail one by one', async () => {
  const limited = site('limited', { resources: { cpu: 0, memory: 0, limits: { memory: 2 ** 30 } } });
  const broken = site('broken', { static: { fallback: 'none.html' }, restart: 'never' });
  const leader = await leaderOf(site('a'), site('b'), limited, broken);
  const { dataDir } = await agentFor(leader);
  const [a, b, alone] = await Promise.all([
    serving(leader, 'a'),
    serving(leader, 'b'),
    serving(leader, 'limited'),
  ]);
  expect(a.server).toBe(b.server);
  expect(alone.server).toBe(alone.pid);
  await logged(dataDir, 'a', `on port ${a.port}\n`);
  await leader.status('broken', { exitCode: 1 });
  await logged(dataDir, 'broken', 'there is no file none.html');

  process.kill(a.pid, 'SIGKILL');
  expect(await serving(leader, 'a', 1)).toMatchObject({ server: b.server });
  expect(await serving(leader, 'b')).toEqual(b);

  leader.desire();
  await leader.status('limited', { state: 'exited', exitCode: 0 });
  await until('the host exits with its last site', () => !isPidAlive(b.server));
});

test('a site restarts when its host dies', async () => {
  const leader = await leaderOf(site('a'));
  const { dataDir } = await agentFor(leader);
  const { server } = await serving(leader, 'a');
  process.kill(server, 'SIGKILL');
  expect((await serving(leader, 'a', 1)).server).not.toBe(server);
  await logged(dataDir, 'a', 'the process that serves static sites has exited');
});

test('a site outlives the agent, and the next one measures and stops it', async () => {
  const [dataDir, first, second] = [temporaryDirectory(), site('a'), site('b')];
  const leader = await leaderOf(first);
  const agent = agentProcess(leader, dataDir);
  const a = await serving(leader, 'a');
  await agent.kill();
  expect(await serving(leader, 'a')).toEqual(a);

  leader.desire(first, second);
  await agentFor(leader, { dataDir, timing: { ...quick, usageSampleMs: 100 } });
  await serving(leader, 'b');
  await until('the memory of the host is reported', () =>
    leader.messages.some(
      (one) =>
        one.type === 'usage' &&
        one.replicas.some(({ assignmentId, memory }) => assignmentId === 'a' && memory > 10e6),
    ),
  );
  leader.desire(second);
  await leader.status('a', { state: 'exited', exitCode: 0, restarts: 0 });
  await until('the old host exits', () => !isPidAlive(a.server));
});
