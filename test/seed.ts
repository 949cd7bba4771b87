// The seed of tests that search at random. `ORION_TEST_SEED` repeats a run.

export function seedOr(fallback: number): number {
  const { ORION_TEST_SEED: given } = process.env;
  const seed = Number(given ?? fallback);
  if (Number.isSafeInteger(seed) && seed >= 1) return seed;
  throw new Error(`ORION_TEST_SEED is "${given}": set it to a whole number above 0`);
}

/** vitest and the runner of the checks set the variable. A test program that is started by hand searches somewhere else each time. */
export const freshSeed = seedOr(Math.floor(Date.now() / 1_000));
