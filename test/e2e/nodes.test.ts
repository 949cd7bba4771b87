// Nodes that are drained or silent, and machines that shut down.

import { spawnSync } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import { present } from '../../src/lib/assert.ts';
import type { Assignment, Node } from '../../src/model/objects.ts';
import { orion } from '../cli/terminal.ts';
import { Cluster } from './cluster.ts';
import { request } from './http.ts';
import { mainFile } from './program.ts';
import { ReadyLoad } from './ready-load.ts';
import { echoScript } from './services.ts';

let cluster: Cluster;

async function start(replicas: number): Promise<void> {
  cluster = await Cluster.start({ peers: 3, agents: 3 });
  onTestFinished(() => cluster.stop());
  await cluster.atHighestLevel();
  const body = cluster.manifest('web', [{ name: 'echo', script: echoScript(), replicas, ports: ['http'] }]);
  const answer = await request(`${(await cluster.leader()).api}/api/apply`, { method: 'POST', body });
  expect(answer.status).toBe(202);
  await cluster.untilRuns('echo', replicas);
}

const onNode = async (node: string): Promise<readonly Assignment[]> =>
  (await cluster.list<Assignment>('assignments')).filter(({ spec }) => spec.node === node);

test('a node is drained under requests while the leader is killed: no request fails, and it ends empty', async () => {
  await start(6);
  const load = new ReadyLoad(new OrionClient({ peers: cluster.peerUrls() }), 'echo');
  await cluster.until('requests are answered', () => load.answered > 20);
  const peers = cluster.peerUrls().join(',');
  const drained = orion(['node', 'drain', 'node-1', '--wait', '--peers', peers]);
  await cluster.until('a replica has moved', async () => (await onNode('node-1')).length < 2);
  const leader = await cluster.leader();
  await leader.kill();
  const { exitCode, stderr } = await drained;
  expect(stderr).toMatch(/no replica is left\n$/);
  expect(exitCode).toBe(0);
  expect(await onNode('node-1')).toEqual([]);
  expect(cluster.servicePids(cluster.agents[0])).toEqual([]);
  await load.stop();
  expect(load.failures).toEqual([]);
  expect((await cluster.untilRuns('echo', 6)).map(({ spec }) => spec.index)).toEqual([0, 1, 2, 3, 4, 5]);
});

test('the replicas of a machine that shuts down are replaced before the node would count as silent', async () => {
  await start(3);
  const agent = present(cluster.agents[0], 'there is a first agent');
  const stop = [mainFile, 'agent', 'stop', '--services', '--data-dir', agent.dataDir];
  const { status, stderr } = spawnSync(process.execPath, stop, { encoding: 'utf8' });
  expect([status, stderr]).toEqual([0, expect.stringContaining('has ended')]);
  expect(await agent.exited).toBe('exit code 0');
  expect(cluster.servicePids(agent)).toEqual([]);
  await cluster.untilRuns('echo', 3);
  const node = await cluster.until('the node is down', async () => {
    const { body } = await cluster.get<Node>('/api/nodes/node-1');
    return body.status.state === 'down' && body;
  });
  // It never was `unknown`: nobody waited for its heartbeats.
  expect(node.status.conditions.find(({ type }) => type === 'Ready')?.reason).toBe('ShutDown');
  agent.start();
  await cluster.ready();
  const { body } = await cluster.get<Node>('/api/nodes/node-1');
  expect(body.status).not.toHaveProperty('leaving');
});

test('a follower waits while the leader asks a silent node about a shared address', async () => {
  cluster = await Cluster.start({ peers: 3, agents: 1 });
  onTestFinished(() => cluster.stop());
  await cluster.atHighestLevel();
  const [follower] = await cluster.followers();
  const agent = present(cluster.agents[0], 'there is an agent');
  agent.pause();
  const { body } = await request(`${follower?.api}/api/addresses/shared`, {
    method: 'PUT',
    body: { address: '198.19.7.7' },
    timeoutMs: 60_000,
  });
  await agent.kill();
  expect(body).toMatchObject({ code: 'CONFLICT' });
});
