import { expect, test } from 'vitest';
import { Gatherer } from '../../src/lib/gatherer.ts';

/** `arrivals`: whether each turn of 10 ms brings work. Answers how much of it each turn does. */
function doneInTurns(arrivals: readonly number[], holdMsMax: number): number[] {
  let [nowMs, done] = [0, 0];
  const soon: (() => void)[] = [];
  const gatherer = new Gatherer(
    { monotonicMs: () => nowMs, soon: (look) => void soon.push(look) },
    holdMsMax,
  );
  return arrivals.map((arrives) => {
    done = 0;
    if (arrives === 1) gatherer.take(() => (done += 1));
    for (const look of soon.splice(0)) look();
    nowMs += 10;
    return done;
  });
}

test('work waits for the first turn that brings none', () => {
  expect(doneInTurns([1, 0, 0, 1, 1, 1, 0, 0], 100)).toEqual([0, 1, 0, 0, 0, 0, 3, 0]);
});

test('work that keeps coming is held for a bounded time', () => {
  expect(doneInTurns([1, 1, 1, 1, 1, 1, 1, 0], 20)).toEqual([0, 0, 3, 0, 0, 3, 0, 1]);
});
