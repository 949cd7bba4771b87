// The leader's side of a declared call, over a real session.

import { expect, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { runChecks } from '../../src/protocol/agent/checks.ts';
import { readUsage } from '../../src/protocol/agent/usage.ts';
import type { AgentCalls } from '../../src/server/dispatcher/agent-calls.ts';
import { dispatcherLimits } from '../../src/server/dispatcher/limits.ts';
import { headersAt, type Release } from '../releases.ts';
import { clock, type FakeAgent, gateway, joined, useGateway } from './harness.ts';

useGateway();

const targets = [{ tcp: 'nas.test:445' }];

async function connect(release: Release = 4): Promise<{ agent: FakeAgent; calls: AgentCalls }> {
  const agent = await joined('n1', {}, headersAt(release));
  return { agent, calls: present(gateway.callsOf('n1'), 'the agent has joined') };
}

test('a call ends with the response that has its id and its type', async () => {
  const { agent, calls } = await connect();
  const asked = calls.ask(runChecks, { targets });
  const { requestId, ...request } = await agent.next('checks.run');
  expect(request).toEqual({ type: 'checks.run', targets });
  agent.say({ type: 'checks.results', requestId: requestId + 1, results: [] });
  agent.say({ type: 'usage.history', requestId });
  agent.say({ type: 'checks.results', requestId, results: [] });
  expect(await asked).toEqual({ type: 'checks.results', requestId, results: [] });
});

test('an agent that lacks the capability of a call is not asked', async () => {
  const { agent, calls } = await connect(2);
  expect(await calls.ask(runChecks, { targets })).toBeUndefined();
  void calls.ask(readUsage, {});
  await agent.next('usage.read');
});

test('a call ends after its declared timeout and its extra time, or with its signal', async () => {
  const { calls } = await connect();
  const controller = new AbortController();
  const plain = calls.ask(readUsage, {});
  const slow = calls.ask(readUsage, {}, { extraMs: 100 });
  const aborted = calls.ask(readUsage, {}, { signal: controller.signal });
  controller.abort();
  expect(await aborted).toBeUndefined();
  clock.advance(readUsage.timeoutMs);
  expect(await plain).toBeUndefined();
  expect(await Promise.race([slow, Promise.resolve('pending')])).toBe('pending');
  clock.advance(100);
  expect(await slow).toBeUndefined();
});

test('each call has its own bound on pending requests, and all end with the session', async () => {
  const { agent, calls } = await connect();
  const pending = Array.from({ length: dispatcherLimits.agentCallsMax }, () => calls.ask(readUsage, {}));
  expect(await calls.ask(readUsage, {})).toBeUndefined();
  const other = calls.ask(runChecks, { targets });
  for (const _ of pending) await agent.next('usage.read');
  await agent.next('checks.run');
  agent.socket.terminate();
  expect(new Set(await Promise.all([...pending, other]))).toEqual(new Set([undefined]));
});
