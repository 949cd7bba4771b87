// The agent's side of a declared call, and the capability of a report.

import { once } from 'node:events';
import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { MessageHandlers } from '../../agent/session/handlers.ts';
import type { CallResponse } from '../../src/protocol/agent/agent.ts';
import { readUsage } from '../../src/protocol/agent/usage.ts';
import { until } from '../e2e/until.ts';
import { announcedBy } from '../releases.ts';
import { agentFor, gateway } from './rig.ts';

function rig(): { handlers: MessageHandlers; sent: CallResponse[]; logged: object[] } {
  const sent: CallResponse[] = [];
  const logged: object[] = [];
  const handlers = new MessageHandlers(
    (response) => sent.push(response),
    (fields) => void logged.push(fields),
  );
  return { handlers, sent, logged };
}

test('the result of a handler is sent with the type of the response and the id of the request', async () => {
  const { handlers, sent } = rig();
  handlers.serve(readUsage, () => ({ replicas: [] }));
  expect(handlers.dispatch({ type: 'usage.read', requestId: 7 })).toBeUndefined();
  await turn();
  expect(sent).toEqual([{ type: 'usage.history', requestId: 7, replicas: [] }]);
});

test('a handler that throws or rejects is logged, and the session goes on', async () => {
  const { handlers, sent, logged } = rig();
  handlers.serve(readUsage, ({ service }) => {
    if (service === undefined) throw new Error('thrown');
    return Promise.reject(new Error('rejected'));
  });
  expect(handlers.dispatch({ type: 'usage.read', requestId: 1 })).toBeUndefined();
  expect(handlers.dispatch({ type: 'usage.read', requestId: 2, service: 'web' })).toBeUndefined();
  await turn();
  expect(logged).toEqual(['thrown', 'rejected'].map((error) => ({ call: 'usage.read', error })));
  expect(sent).toEqual([]);
});

test('the end of a session aborts its calls, and the next session does not get their responses', async () => {
  const { handlers, sent } = rig();
  const ended: number[] = [];
  handlers.serve(readUsage, async ({ requestId }, signal) => {
    if (requestId === 1) await once(signal, 'abort');
    ended.push(requestId);
    return {};
  });
  handlers.dispatch({ type: 'usage.read', requestId: 1 });
  handlers.onSessionEnd();
  handlers.dispatch({ type: 'usage.read', requestId: 2 });
  await turn();
  expect(ended.toSorted((a, b) => a - b)).toEqual([1, 2]);
  expect(sent).toMatchObject([{ requestId: 2 }]);
});

test('a type has one handler, which may ask to close the session', () => {
  const { handlers } = rig();
  expect(handlers.missing).toContain('shutdown');
  handlers.on('shutdown', () => 'a reason');
  expect(handlers.missing).not.toContain('shutdown');
  expect(() => handlers.on('shutdown', () => {})).toThrow('only one handler');
  expect(handlers.dispatch({ type: 'shutdown' })).toBe('a reason');
});

test('an agent sends its reports, and responds to calls', async () => {
  const leader = await gateway();
  await agentFor(leader);
  const types = (): string[] => leader.messages.map(({ type }) => type);
  await until('a session', () => types().includes('heartbeat'));
  leader.broadcast({ type: 'usage.read', requestId: 1 });
  await until('the response', () => types().includes('usage.history'));
  expect(types()).toEqual(expect.arrayContaining(['proxy', 'files', 'volumes.state']));
});

test('an agent refuses a leader from before the previous release, and says why', async () => {
  const leader = await gateway();
  leader.capabilities = announcedBy['0.4.0'];
  const logged: string[] = [];
  await agentFor(leader, { log: (fields, message) => void logged.push(message + JSON.stringify(fields)) });
  await until('the refusal', () => logged.some((line) => line.includes('before 0.5.0')));
  expect(leader.hellos).toEqual([]);
  leader.capabilities = announcedBy['0.5.0'];
  await until('a session after its upgrade', () => leader.hellos.length > 0);
});

test('a cancellation aborts only its own call, which gets no response', async () => {
  const { handlers, sent } = rig();
  const signals: AbortSignal[] = [];
  handlers.serve(readUsage, async (_request, signal) => (signals.push(signal), await turn(), {}));
  for (const requestId of [1, 2]) handlers.dispatch({ type: 'usage.read', requestId });
  handlers.dispatch({ type: 'call.cancel', requestId: 1 });
  await until('a response', () => sent.length > 0);
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, false]);
  expect(sent).toMatchObject([{ requestId: 2 }]);
});
