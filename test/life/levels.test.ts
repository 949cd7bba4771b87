import { expect, test } from 'vitest';
import { Prng } from '../../src/lib/prng.ts';
import { type Figure, stillGrows, tableOf } from './real/levels.ts';

/** Two hours of memory in MiB. Garbage and work add up to 40 MiB to half of the samples. */
function memory(floorAt: (minute: number) => number, seed = 1): Figure {
  const prng = new Prng(seed);
  const noise = (): number => prng.fraction() * (prng.chance(0.5) ? 40 : 2);
  return {
    name: 'memory',
    margin: 2,
    samples: Array.from({ length: 120 }, (_, at) => floorAt(at) + noise()),
  };
}

test.each<[string, boolean, (minute: number) => number]>([
  ['a constant', false, () => 100],
  ['a warm-up', false, (minute) => 100 - 50 * Math.exp(-minute / 15)],
  ['one late step', false, (minute) => (minute < 85 ? 100 : 130)],
  ['a cache that is emptied now and then', false, (minute) => 100 + (minute % 10) / 10],
  ['a leak of 6 MiB in half an hour', true, (minute) => 100 + minute / 5],
  ['a leak in steps', true, (minute) => 100 + 5 * Math.floor(minute / 20)],
  ['a leak after a warm-up', true, (minute) => 100 - 50 * Math.exp(-minute / 5) + minute / 5],
])('%s still grows: %s', (_, grows, floorAt) => {
  for (let seed = 1; seed <= 100; seed += 1) expect(stillGrows(memory(floorAt, seed))).toBe(grows);
});

test('the table names what grows, and passes no verdict on a short life', () => {
  const samples = Array.from({ length: 120 }, (_, at) => at);
  const table = tableOf([
    { name: 'files', margin: 1, samples },
    { name: 'mounts', margin: 1, samples: samples.slice(0, 10) },
  ]);
  expect(table).toMatch(/files +0 +30 +60 +90 +119 +1 +STILL GROWS\nmounts .* too few samples/);
});
