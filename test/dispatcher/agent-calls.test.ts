// The leader's side of declared calls, orders and reports, over a real session.

import { expect, test } from 'vitest';
import type { AgentDown } from '../../src/protocol/agent/agent.ts';
import { runChecks } from '../../src/protocol/agent/checks.ts';
import { tryRunning } from '../../src/protocol/agent/updates.ts';
import { readUsage } from '../../src/protocol/agent/usage.ts';
import { dispatcherLimits } from '../../src/server/dispatcher/limits.ts';
import { clock, type FakeAgent, gateway, joined, until, useGateway } from './harness.ts';

useGateway();

const targets = [{ tcp: 'nas.test:445' }];

const connect = (): Promise<FakeAgent> => joined('n1');

test('a call ends with the response that has its id and its type', async () => {
  const agent = await connect();
  const asked = gateway.agents.call('n1', runChecks, { targets });
  const { requestId, ...request } = await agent.next('checks.run');
  expect(request).toEqual({ type: 'checks.run', targets });
  agent.say({ type: 'checks.results', requestId: requestId + 1, results: [] });
  agent.say({ type: 'usage.history', requestId });
  agent.say({ type: 'checks.results', requestId, results: [] });
  expect(await asked).toEqual({ type: 'checks.results', requestId, results: [] });
});

test('a call ends after its declared timeout and its extra time, or with its signal', async () => {
  await connect();
  const controller = new AbortController();
  const plain = gateway.agents.call('n1', readUsage, {});
  const slow = gateway.agents.call('n1', readUsage, {}, { extraMs: 100 });
  const aborted = gateway.agents.call('n1', readUsage, {}, { signal: controller.signal });
  controller.abort();
  expect(await aborted).toBeUndefined();
  clock.advance(readUsage.timeoutMs);
  expect(await plain).toBeUndefined();
  expect(await Promise.race([slow, Promise.resolve('pending')])).toBe('pending');
  clock.advance(100);
  expect(await slow).toBeUndefined();
});

test('the agent learns that the leader has given up a cancellable call', async () => {
  const agent = await connect();
  const controller = new AbortController();
  void gateway.agents.call('n1', tryRunning, { services: [], groups: [] }, { signal: controller.signal });
  const { requestId } = await agent.next('updates.tryRunning');
  controller.abort();
  expect(await agent.next('call.cancel')).toEqual({ type: 'call.cancel', requestId });
});

test('each call has its own bound on pending requests, and all end with the session', async () => {
  const agent = await connect();
  const pending = Array.from({ length: dispatcherLimits.agentCallsMax }, () =>
    gateway.agents.call('n1', readUsage, {}),
  );
  expect(await gateway.agents.call('n1', readUsage, {})).toBeUndefined();
  const other = gateway.agents.call('n1', runChecks, { targets });
  for (const _ of pending) await agent.next('usage.read');
  await agent.next('checks.run');
  agent.socket.terminate();
  expect(new Set(await Promise.all([...pending, other]))).toEqual(new Set([undefined]));
});

test('an order goes only to a connected agent', async () => {
  const agent = await connect();
  const { agents } = gateway;
  const order = { type: 'logs.remove', assignmentIds: ['a'] } satisfies AgentDown;
  expect([agents.send('n2', order), agents.send('n1', order)]).toEqual([false, true]);
  await agent.next('logs.remove');
});

test('a report counts as unheard until it has a listener, which gets it with its node', async () => {
  const { agents } = gateway;
  expect(agents.unheardReports).toContain('otel.stats');
  const nodes: string[] = [];
  agents.onReport('otel.stats', (node) => nodes.push(node));
  expect(agents.unheardReports).not.toContain('otel.stats');
  (await connect()).say({ type: 'otel.stats', stats: [] });
  await until(() => nodes.length > 0);
  expect(nodes).toEqual(['n1']);
});
