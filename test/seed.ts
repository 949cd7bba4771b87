// The seed of tests that search at random. `ORION_TEST_SEED` repeats a run; without it, each run searches somewhere else.

export const freshSeed = Number(process.env.ORION_TEST_SEED ?? Math.floor(Date.now() / 1_000));

if (!Number.isSafeInteger(freshSeed) || freshSeed < 1) {
  throw new Error(`ORION_TEST_SEED is "${process.env.ORION_TEST_SEED}": set it to a whole number above 0`);
}
