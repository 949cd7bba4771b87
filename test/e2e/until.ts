// Waiting on conditions: what a test does instead of sleeping. A wait that fails says what it saw last.

import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '../../src/lib/errors.ts';

/** Between two looks at a condition, in milliseconds. Long waits look less often: each look takes processor time from other tests. */
const pollMs = (waitedMs: number): number => Math.min(100, 25 + waitedMs / 20);

let deadlineMs = Infinity;

/** Ends all waits of this process `ms` from now at the latest, until the next call. */
export function limitWaits(ms: number): void {
  deadlineMs = performance.now() + ms;
}

/** The timeout for a wait that starts now: `ms`, or less after {@link limitWaits}. At least 1, since 0 often means "no timeout". */
export const timeoutWithin = (ms: number): number =>
  Math.max(1, Math.ceil(Math.min(ms, deadlineMs - performance.now())));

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
  const limitMs = timeoutWithin(timeoutMs);
  let last = 'it answered "not yet" every time';
  for (;;) {
    try {
      const value = await probe();
      if (value !== undefined && value !== false) return value;
    } catch (error) {
      last = messageOf(error);
    }
    const waitedMs = performance.now() - startedMs;
    if (waitedMs >= limitMs) {
      throw new Error(`waited ${limitMs} ms in vain until ${what}; last seen: ${last}`);
    }
    await sleep(pollMs(waitedMs));
  }
}
