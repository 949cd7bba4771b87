// A node that the leader had given up returns: the set lacks what it still runs, and has new replicas of the same service.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Workload } from '../../src/model/objects.ts';
import { until } from '../e2e/until.ts';
import {
  agentFor,
  assigned,
  forever,
  gateway,
  impatient,
  isPidAlive,
  script,
  temporaryDirectory,
} from './rig.ts';

/** Runs `old`, which takes SIGTERM and ends only once `release` is called. */
async function slowToStop(more: Partial<Workload> = {}) {
  const leader = await gateway();
  const path = temporaryDirectory();
  const { dataDir } = await agentFor(leader, { timing: impatient });
  const source = `process.on('SIGTERM', () => {}); console.log('armed');
    setInterval(() => require('fs').existsSync('released') && process.exit(), 10)`;
  leader.desire(
    assigned('old', script(source, { path, stop: { signal: 'SIGTERM', graceSeconds: 600 }, ...more })),
  );
  const { pid = 0 } = await leader.status('old', { state: 'running' });
  const logOf = (id: string): string => readFileSync(join(dataDir, 'logs', `${id}.log`), 'utf8');
  await until('it takes the signal', () => logOf('old').includes('armed'));
  return { leader, pid, logOf, release: () => writeFileSync(join(path, 'released'), '') };
}

const fresh = assigned('new', script(forever), 1);
const other = { ...assigned('other', script(forever)), service: 'mail' };

test('a new replica starts after the leftover of its service has ended; other services do not wait', async () => {
  const { leader, pid, logOf, release } = await slowToStop();
  leader.desire(fresh, other);
  await leader.status('other', { state: 'running' });
  expect(leader.statuses.filter((one) => one.assignmentId === 'new' && one.pid !== undefined)).toEqual([]);
  expect(logOf('new')).toContain('this replica waits until old has stopped');
  const message = 'it waits for the old replica old to stop';
  await leader.status('new', { state: 'starting', reason: 'WAITING', message });
  release();
  expect(await leader.status('new', (status) => status.pid !== undefined)).not.toHaveProperty('reason');
  expect(isPidAlive(pid)).toBe(false);
});

test('a replica that waits for a leftover is stopped at once', async () => {
  const { leader, pid } = await slowToStop();
  leader.desire(fresh);
  await leader.status('new', { reason: 'WAITING' });
  leader.desire({ ...fresh, desired: 'stopped' });
  await leader.status('new', { reason: 'STOPPED' });
  expect(leader.statuses.filter((one) => one.assignmentId === 'new' && one.pid !== undefined)).toEqual([]);
  expect(isPidAlive(pid)).toBe(true);
});

test('a new replica does not wait for one whose stop the leader follows', async () => {
  const { leader, pid } = await slowToStop();
  leader.desire({ ...assigned('old', script(forever)), desired: 'stopped' }, fresh);
  await leader.status('new', { state: 'running' });
  expect(isPidAlive(pid)).toBe(true);
});

test('a replica waits for a stopping one of another service with the same writable mount', async () => {
  const mounts = [{ source: temporaryDirectory(), target: '/data' }];
  const { leader, pid, release } = await slowToStop({ mounts });
  const renamed = { ...assigned('new', script(forever, { mounts })), service: 'renamed' };
  leader.desire(renamed, { ...assigned('old', script(forever, { mounts })), desired: 'stopped' });
  await leader.status('new', { reason: 'WAITING', message: 'it waits for the old replica old to stop' });
  release();
  await leader.status('new', { state: 'running' });
  expect(isPidAlive(pid)).toBe(false);
});
