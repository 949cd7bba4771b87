// The simulation as a test: many seeds without a failure, and a failure for every way in which a part can lie.

import { afterAll, describe, expect, test } from 'vitest';
import { journey } from '../journey.ts';
import { Counters } from './counters.ts';
import { mutants } from './mutants.ts';
import { regressionSeeds } from './regressions.ts';
import { runSeed } from './run.ts';

const seeds = Array.from({ length: 200 }, (_, i) => i + 1);
/** Within how many seeds each mutant must be found. */
const mutantSeedsMax = 400;

describe('seeds that failed once', () => {
  test.each(regressionSeeds)('seed %i passes', (seed) => {
    expect(runSeed(seed).failure).toBeUndefined();
  });
});

journey('cores under faults', (step) => {
  const counters = new Counters();
  let ran = 0;
  let steps = 0;

  // A few tests rather than one for each seed: a failure names its seed, which `npm run sim -- --seed N` repeats.
  step.each([0, 1, 2, 3, 4, 5, 6, 7])(
    'keep every invariant and get well again (eighth %i of 200 seeds)',
    (eighth) => {
      for (const seed of seeds.filter((seed) => seed % 8 === eighth)) {
        const result = runSeed(seed);
        expect(result.failure, `seed ${seed}`).toBeUndefined();
        counters.merge(result.counters);
        steps += result.steps;
        ran += 1;
      }
    },
  );

  // A run of 500 seeds and more fails when it leaves one at zero (main.ts).
  step('meet nearly every rare situation already within these seeds', () => {
    expect(ran).toBe(seeds.length);
    expect(counters.missing().length).toBeLessThan(5);
  });

  afterAll(() => {
    process.stdout.write(`${counters.toString()}\n${steps} core steps in ${ran} runs\n`);
  });
});

test('one seed is one run, bit for bit', () => {
  const hashes = [7, 8, 9].map((seed) => runSeed(seed).traceHash);
  expect([7, 8, 9].map((seed) => runSeed(seed).traceHash)).toEqual(hashes);
  expect(new Set(hashes).size).toBe(3);
});

test('printing a run does not change it', () => {
  const lines: string[] = [];
  const printed = runSeed(7, { print: (line) => lines.push(line) });
  expect(printed.traceHash).toBe(runSeed(7).traceHash);
  expect(lines.length).toBeGreaterThan(printed.steps);
});

describe('the simulator finds what is broken:', () => {
  test.each(mutants)('$name', ({ parts, expected }) => {
    const failure = firstFailure(parts);
    expect(failure).toMatch(expected);
  });
});

function firstFailure(parts: (typeof mutants)[number]['parts']): string | undefined {
  for (let seed = 1; seed <= mutantSeedsMax; seed += 1) {
    const { failure } = runSeed(seed, { parts });
    if (failure !== undefined) return failure;
  }
  return undefined;
}
