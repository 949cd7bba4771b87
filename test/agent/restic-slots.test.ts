// The order in which work gets the slots for restic. test/volumes/restic.test.ts counts real processes.

import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { inResticSlot } from '../../agent/volume-backups/slots.ts';
import { operationDeadlines } from '../../src/model/holds/deadline.ts';

type Kind = Parameters<typeof inResticSlot>[0];

/** Starts work of these kinds, each named by its kind and position. It runs until it is made to fail. */
function start(...kinds: readonly Kind[]): { running(): string; fail(name: string): Promise<void> } {
  const running = new Map<string, (error: Error) => void>();
  for (const [at, kind] of kinds.entries())
    inResticSlot(kind, {}, () => new Promise((_, reject) => void running.set(`${kind}${at}`, reject))).catch(
      () => {},
    );
  const fail = (name: string): Promise<void> => {
    running.get(name)?.(new Error('it has failed'));
    running.delete(name);
    return setImmediate();
  };
  onTestFinished(async () => {
    for (const name of running.keys()) await fail(name);
  });
  return { running: () => [...running.keys()].join(' '), fail };
}

test('a restore and a query never wait for background work, and the more urgent kind gets a free slot', async () => {
  const work = start('background', 'background', 'background', 'restore', 'restore', 'query', 'query');
  expect(work.running()).toBe('background0 background1 restore3 query5');
  await work.fail('background0');
  expect(work.running()).toBe('background1 restore3 query5 query6');
  await work.fail('query5');
  await work.fail('query6');
  expect(work.running()).toBe('background1 restore3 restore4');
  await work.fail('restore3');
  expect(work.running()).toBe('background1 restore4 background2');
});

test('a waiting restore keeps reporting new progress, and an aborted one takes no slot', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const work = start('restore', 'restore', 'restore', 'background');
  const abort = new AbortController();
  const activities = new Set<string>();
  const restore = inResticSlot(
    'restore',
    { signal: abort.signal, onProgress: ({ activity }) => activities.add(activity) },
    () => expect.unreachable(),
  );
  vi.advanceTimersByTime(operationDeadlines.preparingSilenceMs);
  expect(activities.size).toBeGreaterThan(2);
  abort.abort(new Error('cancelled'));
  await expect(restore).rejects.toThrow('cancelled');
  await work.fail('restore0');
  expect([work.running(), vi.getTimerCount()]).toEqual(['restore1 restore2 background3', 0]);
});

test('stalled downloads leave a slot for a backup or a restore', async () => {
  const work = start('download', 'download', 'download', 'background', 'restore');
  expect(work.running()).toBe('download0 download1 background3');
  await work.fail('background3');
  await work.fail('download0');
  expect(work.running()).toBe('download1 restore4 download2');
});
