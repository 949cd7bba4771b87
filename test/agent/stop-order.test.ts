// Replicas that stop together do so in the reverse order of their dependencies.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { until } from '../e2e/until.ts';
import { agentFor, assigned, gateway, isPidAlive, script, temporaryDirectory } from './rig.ts';

/** A database, and a worker that takes `savingMs` to stop. Both write to one journal. */
async function running({ savingMs = 300, graceSeconds = 60 } = {}) {
  const leader = await gateway();
  const path = temporaryDirectory();
  const agent = await agentFor(leader);
  const replica = (service: string, delayMs: number, dependencies: string[]): Assigned => {
    const source = `const note = (text) => require('fs').appendFileSync('journal', '${service} ' + text + '\\n');
      process.on('SIGTERM', () => { note('stops'); setTimeout(() => { note('ends'); process.exit(); }, ${delayMs}); });
      note('runs'); setInterval(() => {}, 1000)`;
    const workload = script(source, {
      path,
      restart: 'on-failure',
      stop: { signal: 'SIGTERM', graceSeconds },
    });
    return { ...assigned(service, workload), service, dependencies };
  };
  const [db, worker] = [replica('db', 0, []), replica('worker', savingMs, ['db'])];
  leader.desire(db, worker);
  const lines = (): string[] => readFileSync(join(path, 'journal'), 'utf8').trim().split('\n');
  await until('both take the signal', () => lines().length === 2);
  return { leader, agent, db, worker, journal: () => lines().slice(2) };
}

const inOrder = ['worker stops', 'worker ends', 'db stops', 'db ends'];

test('a shutdown keeps the order without a leader', async () => {
  const { agent, journal } = await running();
  await agent.stopAll();
  expect(journal()).toEqual(inOrder);
});

test('the replicas of deleted services keep the order', async () => {
  const { leader, db, worker, journal } = await running();
  const deleted = ({ dependencies: _dependencies, ...one }: Assigned): Assigned => ({
    ...one,
    desired: 'stopped',
  });
  leader.desire(deleted(db), deleted(worker));
  await leader.status('db', { state: 'exited', reason: 'STOPPED' });
  expect(journal()).toEqual(inOrder);
});

test('a dependent that hangs is killed first', async () => {
  const { leader, agent, journal } = await running({ savingMs: 1e9, graceSeconds: 1 });
  const { pid = 0 } = await leader.status('worker', { state: 'running' });
  await agent.stopAll();
  expect(isPidAlive(pid)).toBe(false);
  expect(journal()).toEqual(['worker stops', 'db stops', 'db ends']);
});

test('a replica that is ended from outside while it waits has not completed', async () => {
  const { leader, db, worker, journal } = await running({ savingMs: 1e9, graceSeconds: 5 });
  const { pid } = await leader.status('db', { state: 'running' });
  leader.desire({ ...db, desired: 'stopped' }, { ...worker, desired: 'stopped' });
  await until('the worker stops', () => journal().length > 0);
  process.kill(pid!, 'SIGTERM');
  expect(await leader.status('db', { state: 'exited' })).toMatchObject({ reason: 'STOPPED' });
});

test('a dependent that keeps running delays nothing', async () => {
  const { leader, db, worker, journal } = await running();
  leader.desire({ ...db, desired: 'stopped' }, worker);
  await leader.status('db', { state: 'exited', reason: 'STOPPED' });
  expect(journal()).toEqual(['db stops', 'db ends']);
});
