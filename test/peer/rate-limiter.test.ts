import { expect, test } from 'vitest';
import { RateLimiter } from '../../src/server/peer/rate-limiter.ts';
import { FakeClock } from '../lib/fake-clock.ts';

test('portions that are taken together are sent one after the other, at the rate; after a pause one is sent at once', () => {
  const clock = new FakeClock();
  const rateLimiter = new RateLimiter({ clock, bytesPerSecond: 1_000 });
  expect([rateLimiter.take(500), rateLimiter.take(100), rateLimiter.take(1)]).toEqual([0, 500, 600]);
  clock.advance(600);
  expect(rateLimiter.take(1)).toBe(1);
  clock.advance(60_000);
  expect(rateLimiter.take(1)).toBe(0);
});
