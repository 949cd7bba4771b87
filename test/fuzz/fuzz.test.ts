// Whatever is sent to a cluster, it answers as its document says, or not at all, and goes on serving.

import { expect, test } from 'vitest';
import { freshSeed } from '../seed.ts';
import { fuzzFirstBytes } from './first-bytes.ts';
import { runFuzz } from './run.ts';
import { fuzzSecurity } from './security.ts';

const seed = freshSeed;

test('requests of every operation, sound and spoiled, and broken bytes get no 500 and end no peer', async () => {
  const report = await runFuzz({ runs: 60, seed });
  expect([seed, report.failures]).toEqual([seed, []]);
  expect(report.requests).toBeGreaterThan(200);
  expect(Number(report.byStatus['200'])).toBeGreaterThan(10);
});

test('spoiled tokens, keys, sealed text and bodies of machines are refused, and let nobody in', async () => {
  const report = await fuzzSecurity({ runs: 20_000, seed });
  expect([seed, report.failures]).toEqual([seed, []]);
});

test('a locked peer serves others and keeps no connection, whatever strangers say first on its ports', async () => {
  const report = await fuzzFirstBytes({ runs: 800, seed });
  expect([seed, report.failures]).toEqual([seed, []]);
});
