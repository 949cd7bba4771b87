// Parallel reads of the CLI share a connection.

import { expect, onTestFinished, test, vi } from 'vitest';
import { Turns } from '../../src/cli/connection/turns.ts';

/** Makes reads of these durations at once. Returns how many were in flight at the start of each. */
async function overlapsOf(turns: Turns, durationsMs: readonly number[]): Promise<number[]> {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const overlaps: number[] = [];
  let inFlight = 0;
  const read = async (ms: number): Promise<void> => {
    overlaps.push((inFlight += 1));
    await new Promise((resolve) => void setTimeout(resolve, ms));
    inFlight -= 1;
  };
  const all = Promise.all(durationsMs.map((ms) => turns.take(() => read(ms))));
  await vi.runAllTimersAsync();
  await all;
  return overlaps;
}

test('quick reads take turns, however many they are', async () => {
  expect(await overlapsOf(new Turns(), [20, 20, 20, 20])).toEqual([1, 1, 1, 1]);
});

test('a slow read holds up no other, and later ones take turns again', async () => {
  const turns = new Turns();
  expect(await overlapsOf(turns, [5, 500, 5, 5])).toEqual([1, 1, 2, 3]);
  expect(await overlapsOf(turns, [5, 5])).toEqual([1, 1]);
});

test('a read that fails passes the turn on', async () => {
  const turns = new Turns();
  const reads = [turns.take(() => Promise.reject(new Error('refused'))), turns.take(async () => 'read')];
  expect(await Promise.allSettled(reads)).toMatchObject([{ status: 'rejected' }, { value: 'read' }]);
});
