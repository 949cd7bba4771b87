import { expect, test } from 'vitest';
import { RepeatedCheck } from '../../../agent/checks/repeated-check.ts';
import { FakeClock } from '../../lib/fake-clock.ts';
import { ScriptedProbe } from './scripted-probe.ts';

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

/** The seconds at which a check of a replica that hangs is asked, and at which its failures count. */
function whilePaused(isPausedAt: (ms: number) => boolean): { asked: number[]; failed: number[] } {
  const clock = new FakeClock();
  const beganMs = clock.monotonicMs();
  const secondsOf = (ms: number): number => (ms - beganMs) / 1_000;
  const probe = new ScriptedProbe(clock, undefined);
  const failed: number[] = [];
  let totalMs = 0;
  const check = new RepeatedCheck({
    probe,
    clock,
    firstMs: 0,
    everyMs: 2_000,
    timeoutMs: 1_000,
    isEager: () => false,
    pausedTime: () => ({ isPaused: isPausedAt(clock.monotonicMs() - beganMs), totalMs }),
    onResult: () => failed.push(secondsOf(clock.monotonicMs())),
  });
  for (let ms = 0; ms < 7_500; ms += 10) {
    clock.advance(10);
    if (isPausedAt(ms)) totalMs += 10;
  }
  check.stop();
  return { asked: probe.askedMs.map(secondsOf), failed };
}

test('a pause excuses the probe in flight, and delays the next one', () => {
  expect(whilePaused((ms) => ms >= 500 && ms < 5_000)).toEqual({ asked: [0, 5, 7], failed: [6] });
});

test('long pauses excuse every failure, and short ones cannot hide a replica that hangs', () => {
  expect(whilePaused((ms) => ms % 1_000 >= 200).failed).toEqual([]);
  expect(whilePaused((ms) => ms % 1_000 >= 980).failed).toEqual([3, 7]);
});
