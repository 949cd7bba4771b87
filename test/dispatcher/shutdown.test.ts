import { expect, test } from 'vitest';
import { joined, peer, until, useGateway } from './harness.ts';

useGateway();

const evictions = (): readonly object[] => peer.proposed.filter(({ kind }) => kind === 'node.evict');

test('the replicas of a machine that shuts down are evicted, its agent is told, and its session goes on', async () => {
  const agent = await joined('n1');
  agent.say({ type: 'shutdown' });
  await agent.next('shutdown');
  expect(evictions()).toMatchObject([{ node: 'n1', cause: 'shutdown' }]);
  expect(agent.isClosed).toBe(false);
});

test('an agent is sent to the next leader when this one cannot evict any more', async () => {
  const agent = await joined('n1');
  peer.failures.push('NO_LEADER');
  agent.say({ type: 'shutdown' });
  await agent.next('redirect');
  await until(() => agent.isClosed);
});
