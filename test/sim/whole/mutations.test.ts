// A sample of the mutation gate for whole peers: the bugs that take few seeds to find. `npm run sim:mutants` runs all of them.

import { describe, expect, test } from 'vitest';
import { hunt, simulateWhole } from '../mutation-gate.ts';
import { wholeMutations } from './mutations/all.ts';

/** Bugs that took at most a few seeds when they were added. */
const quickSeedsMax = 15;
const quick = wholeMutations.filter(({ name }) =>
  [
    'what a later try says counts, though the outcome of one before is unknown',
    'a read does not wait until its index is applied',
    'replicas that are apart share a node',
  ].includes(name),
);

test('each known bug has a name of its own', () => {
  expect(new Set(wholeMutations.map(({ name }) => name)).size).toBe(wholeMutations.length);
  expect(wholeMutations.length).toBeGreaterThanOrEqual(12);
});

describe('the simulation finds', () => {
  test.each(quick)('$name', async (mutation) => {
    expect(await hunt(await simulateWhole(mutation), quickSeedsMax)).toMatchObject({ kind: 'found' });
  });
});
