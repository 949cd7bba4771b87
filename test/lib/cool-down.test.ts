import { expect, test } from 'vitest';
import { CoolDown } from '../../src/lib/cool-down.ts';

test.each([
  [9, 0],
  [40, 120],
  [5_000, 500],
])('a pass of %i ms is followed by a pause of %i ms', (passMs, pauseMs) => {
  let nowMs = 1_000;
  const coolDown = new CoolDown({ monotonicMs: () => nowMs });
  coolDown.run(() => (nowMs += passMs));
  expect(coolDown.waitMs).toBe(pauseMs);
  nowMs += pauseMs + 1;
  expect(coolDown.waitMs).toBe(0);
});
