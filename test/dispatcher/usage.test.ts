// What agents tell of the usage of their replicas, on its way to readers.

import { expect, test } from 'vitest';
import { readUsage } from '../../src/protocol/agent/usage.ts';
import { assignmentRow, nodeRow } from '../api/fake-rows.ts';
import { clock, type FakeAgent, gateway, joined, peer, until, useGateway } from './harness.ts';

useGateway();

const running = (name: string, node: string, index: number) => ({
  after: assignmentRow(name, { node, index, state: 'running' }),
});

test('the newest figures of all replicas and nodes are there, and go with the session', async () => {
  peer.write({ after: nodeRow('n1') }, { after: nodeRow('n2') });
  peer.write(running('b', 'n1', 1), running('a', 'n2', 0), running('gone', 'n3', 2));
  const agent = await joined('n1');
  const old = await joined('n2');
  for (const one of [agent, old]) {
    one.say({ type: 'heartbeat', timestamp: 1, metrics: { cpu: 1.5, memory: 100 } });
  }
  const replicas = [{ assignmentId: 'b', cpu: 0.25, memory: 7, eventLoopLagMs: 3 }];
  agent.say({ type: 'usage', disk: { used: 1, size: 2 }, replicas });
  await until(() => gateway.usage.now().replicas.some(({ cpu }) => cpu !== undefined));
  await until(() => gateway.usage.now().nodes.length === 2);
  const capacity = { cpu: 4, memory: 1024 };
  expect(gateway.usage.now()).toMatchObject({
    nodes: [
      { node: 'n1', cpu: 1.5, memory: 100, disk: 1, capacity: { ...capacity, disk: 2 } },
      { node: 'n2', cpu: 1.5, memory: 100, capacity },
    ],
    replicas: [
      { service: 'hello', index: 0, assignment: 'a', node: 'n2', restarts: 0 },
      { index: 1, assignment: 'b', node: 'n1', cpu: 0.25, memory: 7, eventLoopLagMs: 3 },
    ],
  });
  agent.socket.terminate();
  await until(() => gateway.usage.now().nodes.length === 1);
  expect(gateway.usage.now().replicas).toEqual([
    { service: 'hello', index: 0, assignment: 'a', node: 'n2', restarts: 0 },
  ]);
});

test('the last minutes are asked of agents; the nodes without one are named', async () => {
  peer.write({ after: nodeRow('n1') }, running('b', 'n1', 1), running('a', 'n2', 0), running('c', 'n3', 2));
  const agent = await joined('n1');
  const asked = gateway.usage.ofService('hello');
  const { requestId, service } = await agent.next('usage.read');
  expect(service).toBe('hello');
  const series = { cpu: [0.1, null], memory: [1, 2] };
  agent.say({ type: 'usage.history', requestId, replicas: [{ assignmentId: 'b', ...series }] });
  expect(await asked).toEqual({
    stepSeconds: 10,
    replicas: [{ index: 1, assignment: 'b', node: 'n1', ...series }],
    missing: ['n2', 'n3'],
  });
  expect(await gateway.usage.ofNode('n2')).toBeUndefined();
});

test('an agent that does not answer holds up nobody for long', async () => {
  const agent = await joined('n1');
  const late = gateway.usage.ofNode('n1');
  await agent.next('usage.read');
  clock.advance(readUsage.timeoutMs);
  expect(await late).toBeUndefined();
  const ended = gateway.usage.ofNode('n1');
  await agent.next('usage.read');
  agent.socket.terminate();
  expect(await ended).toBeUndefined();
});

test('a total includes the nodes that a service has left', async () => {
  peer.write({ after: nodeRow('n1') }, running('a', 'n2', 0));
  const [left, current] = [await joined('n1'), await joined('n2')];
  left.say({ type: 'usage', disk: { used: 1, size: 2 }, replicas: [] });
  await until(() => gateway.usage.diskOf('n1') !== undefined);
  const respond = async (agent: FakeAgent, cpu: number[]): Promise<void> => {
    const { requestId, range } = await agent.next('usage.read');
    expect(range).toBe('24h');
    agent.say({ type: 'usage.history', requestId, total: { cpu, memory: cpu, eventLoopLagMs: [] } });
  };
  const day = gateway.usage.ofService('hello', '24h');
  await Promise.all([respond(left, [1, 0]), respond(current, [0, 2])]);
  expect(await day).toMatchObject({ stepSeconds: 300, total: { cpu: [1, 2] }, missing: [] });
});
