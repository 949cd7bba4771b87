// An agent whose machine shuts down, and `orion agent stop`, against a leader that the test plays.

import { expect, test } from 'vitest';
import { stopAgent } from '../../agent/stopping.ts';
import { until } from '../e2e/until.ts';
import { agentFor, assigned, forever, gateway, isPidAlive, script, temporaryDirectory } from './rig.ts';

const shutdowns = (messages: readonly { readonly type: string }[]): number =>
  messages.filter(({ type }) => type === 'shutdown').length;

test('the leader hears of a shutdown before the replicas have stopped, and the agent ends once all is done', async () => {
  const leader = await gateway();
  const agent = await agentFor(leader);
  leader.desire(assigned('a', script(forever)));
  const { pid = 0 } = await leader.status('a', { state: 'running' });
  const ended = agent.shutDown();
  await until('the leader is told', () => shutdowns(leader.messages) === 1);
  await leader.status('a', { state: 'exited', reason: 'STOPPED' });
  leader.broadcast({ type: 'shutdown' });
  await ended;
  expect(isPidAlive(pid)).toBe(false);
  const types = leader.messages.map(({ type }) => type);
  expect(types.indexOf('shutdown')).toBeLessThan(
    leader.messages.findIndex((one) => one.type === 'status' && one.state === 'exited'),
  );
  expect(types.at(-1)).toBe('goodbye');
});

test('a leader that goes before it has answered is followed by another that is told again', async () => {
  const leader = await gateway();
  const agent = await agentFor(leader);
  await until('there is a session', () => leader.hellos.length === 1);
  const ended = agent.shutDown();
  await until('the first one is told', () => shutdowns(leader.messages) === 1);
  leader.drop();
  await until('the next one is told', () => shutdowns(leader.messages) === 2);
  leader.broadcast({ type: 'shutdown' });
  await ended;
  expect(leader.hellos).toHaveLength(2);
});

test('stopping the agent of a directory that nobody uses is no failure', async () => {
  expect(await stopAgent(temporaryDirectory(), { services: true })).toBeUndefined();
});
