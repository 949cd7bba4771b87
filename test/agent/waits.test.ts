import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Waits } from '../../agent/replicas/waits.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** `told`: the message at each change. */
function rig() {
  const told: (string | undefined)[] = [];
  const waits: Waits = new Waits({
    afterMs: 100,
    stallMs: 500,
    onChange: (id) => told.push(waits.reportOf(id)?.message),
  });
  return { waits, told };
}

test('short waits are not reported, even if they follow each other', () => {
  const { waits, told } = rig();
  for (const what of ['its files', 'its image']) {
    waits.begin('a', what);
    vi.advanceTimersByTime(99);
  }
  waits.end('a');
  vi.runAllTimers();
  expect(told).toEqual([]);
});

test('a wait that lasts is reported, and so is its end', () => {
  const { waits, told } = rig();
  waits.begin('a', 'its files');
  vi.advanceTimersByTime(100);
  expect(waits.reportOf('b')).toBeUndefined();
  waits.begin('a', 'its image');
  vi.advanceTimersByTime(100);
  waits.end('a');
  expect(told).toEqual(['it waits for its files', undefined, 'it waits for its image', undefined]);
});

test('work that throws ends its wait', async () => {
  const { waits, told } = rig();
  const waited = waits.during('a', 'its files', Promise.reject(new Error('no disk')));
  vi.advanceTimersByTime(100);
  await expect(waited).rejects.toThrow('no disk');
  expect(told).toEqual(['it waits for its files', undefined]);
});

test('nothing is reported after the close', () => {
  const { waits, told } = rig();
  waits.begin('a', 'its files');
  vi.advanceTimersByTime(100);
  waits.begin('b', 'its files');
  waits.close();
  waits.end('a');
  vi.runAllTimers();
  expect(told).toEqual(['it waits for its files']);
});
