// The process that serves static sites never outlives their replicas.

import { spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { identify, isAlive } from '../../agent/runtimes/process/process-table.ts';
import { Host } from '../../agent/runtimes/static/host.ts';
import { present } from '../../src/lib/assert.ts';
import { until } from '../e2e/until.ts';

test('a host exits if its only replica is killed while the host is loading', async () => {
  const replica = spawn('sleep', ['600'], { stdio: ['ignore', 'ignore', 'ignore', 'pipe'] });
  const host = new Host(undefined);
  const started = present(identify(host.pid ?? 0), 'the host runs');
  onTestFinished(() => void (isAlive(started) && process.kill(started.pid, 'SIGKILL')));

  host.add({ site: { folder: tmpdir() }, port: 0 }, replica.stdio[3] as Socket);
  replica.kill('SIGKILL');

  await until('the host has exited', () => !isAlive(started));
  expect(host.acceptsSites).toBe(false);
});
