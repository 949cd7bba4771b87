// The poller of logs rests while its directory is quiet. The timers are fake, and the directory is real.

import { once } from 'node:events';
import { mkdtempSync, rmSync, watch, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Poller, quietPeriods } from '../../agent/logs/poller.ts';

function start(name = '') {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const directory = mkdtempSync(join(tmpdir(), 'orion-poller-'));
  const poll = vi.fn<() => boolean>(() => false);
  const poller = new Poller(join(directory, name), 100, poll);
  onTestFinished(() => {
    poller.close();
    vi.useRealTimers();
    rmSync(directory, { recursive: true });
  });
  function pollsIn(periods: number): number {
    poll.mockClear();
    vi.advanceTimersByTime(periods * 100);
    return poll.mock.calls.length;
  }
  return { directory, poll, poller, pollsIn };
}

test('a quiet directory is polled rarely, and a write is noticed within one period', async () => {
  const { directory, pollsIn } = start();
  expect([pollsIn(2), pollsIn(quietPeriods)]).toEqual([2, 1]);
  const watcher = watch(directory);
  onTestFinished(() => watcher.close());
  writeFileSync(join(directory, 'web.log'), 'hello');
  await once(watcher, 'change');
  await nextTurn();
  expect(pollsIn(1)).toBe(1);
});

test('a reader gets every poll, but cannot wake a closed poller', () => {
  const { poll, poller, pollsIn } = start();
  pollsIn(5);
  poll.mockReturnValue(true);
  poller.wake();
  expect(pollsIn(10)).toBe(10);
  poll.mockReturnValue(false);
  pollsIn(5);
  poller.close();
  poller.wake();
  expect(pollsIn(quietPeriods)).toBe(0);
});

test('a flood is polled ten times as often, and only while it lasts', () => {
  const { poll, poller, pollsIn } = start();
  poll.mockImplementation(() => {
    poller.hurry();
    return true;
  });
  expect([pollsIn(1), pollsIn(1)]).toEqual([1, 10]);
  poll.mockReturnValue(true);
  expect(pollsIn(3)).toBe(3);
});

test('a directory that cannot be watched gets every poll', () => {
  expect(start('missing').pollsIn(10)).toBe(10);
});
