import { expect, test } from 'vitest';
import { RepeatedCheck } from '../../../agent/checks/repeated-check.ts';
import { FakeClock } from '../../lib/fake-clock.ts';

/** When a check is asked within three and a half periods, from its start. */
function timesOf(firstMs: number, everyMs: number): number[] {
  const clock = new FakeClock();
  const beganMs = clock.monotonicMs();
  const times: number[] = [];
  const check = new RepeatedCheck({
    probe: {
      subject: 'the program',
      ask: (settle) => {
        times.push(clock.monotonicMs() - beganMs);
        return clock.after(3, () => settle({ passed: true, words: '' }));
      },
    },
    clock,
    firstMs,
    everyMs,
    timeoutMs: 100,
    isEager: () => false,
    onResult: () => {},
  });
  clock.advance(3.5 * everyMs);
  check.stop();
  return times;
}

test('checks that are due at almost the same time are asked together, and keep their period', () => {
  expect(timesOf(70, 5_000)).toEqual([70, 5_100, 10_100, 15_100]);
  expect(timesOf(130, 5_000)).toEqual([130, 5_100, 10_100, 15_100]);
});

test('an uneven period is kept exactly', () => {
  expect(timesOf(30, 250)).toEqual([30, 280, 530, 780]);
});
