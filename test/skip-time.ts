// Lets an operation seem slow without waiting for it.

import { onTestFinished, vi } from 'vitest';

/** Returns a function that advances `performance.now()`, until the test ends. Timers are not affected. */
export function timeSkipper(): (ms: number) => void {
  const now = performance.now.bind(performance);
  let skippedMs = 0;
  const spy = vi.spyOn(performance, 'now').mockImplementation(() => now() + skippedMs);
  onTestFinished(() => spy.mockRestore());
  return (ms) => void (skippedMs += ms);
}
