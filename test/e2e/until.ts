// Waiting on conditions: what a test does instead of sleeping. A wait that fails says what it saw last.

import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../src/lib/errors.ts';

/** Between two looks at a condition, in milliseconds. Long waits look less often: each look takes processor time from other tests. */
const pollMs = (waitedMs: number): number => Math.min(100, 25 + waitedMs / 20);

/**
 * Asks `probe` until it answers with a value, and returns it. `undefined`, `false` and a throw mean "not yet"; what was
 * thrown last stands in the error, so a probe that throws `new Error('2 of 3 run')` explains itself. Rejects after
 * `timeoutMs` (default 3 minutes), which only ends a hang: a process may wait long for a busy machine.
 */
export async function until<T>(
  what: string,
  probe: () => Promise<T | undefined | false> | T | undefined | false,
  timeoutMs = 180_000,
): Promise<T> {
  const startedMs = performance.now();
  let last = 'it answered "not yet" every time';
  for (;;) {
    try {
      const value = await probe();
      if (value !== undefined && value !== false) return value;
    } catch (error) {
      last = messageOf(error);
    }
    const waitedMs = performance.now() - startedMs;
    if (waitedMs >= timeoutMs) {
      throw new Error(`waited ${timeoutMs} ms in vain until ${what}; last seen: ${last}`);
    }
    await sleep(pollMs(waitedMs));
  }
}
