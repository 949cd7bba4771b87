import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { alignedDelayMs } from '../../src/lib/clock.ts';

test('a periodic call comes at a multiple of its period, at most half a period early or late', () => {
  fc.assert(
    fc.property(fc.constantFrom(250, 1_000), fc.integer({ min: 0, max: 2 ** 42 }), (periodMs, nowMs) => {
      const delayMs = alignedDelayMs(periodMs, nowMs);
      expect((nowMs + delayMs) % periodMs).toBe(0);
      expect(Math.abs(delayMs - periodMs)).toBeLessThanOrEqual(periodMs / 2);
    }),
  );
});

test('a timer that fired a little early waits for the next period', () => {
  expect(alignedDelayMs(1_000, 4_999)).toBe(1_001);
});
