// Apps on whole peers: seeds without a failure, which between them meet each frequent situation and rule.

import { expect, test } from 'vitest';
import { journey } from '../../journey.ts';
import { runApps } from './apps/run.ts';
import { appRegressionSeeds } from './regressions.ts';
import { Situations } from './situations.ts';

const seeds = [...new Set([...appRegressionSeeds, ...Array.from({ length: 20 }, (_, at) => at + 1)])];

journey('apps under failed rollouts, gaps and reboots', (step) => {
  const situations = new Situations();

  step.each(seeds)('keep their last ready replica, and serve in the end (seed %i)', async (seed) => {
    const result = await runApps(seed);
    expect(result.failure, `npm run sim:whole -- --only apps --seed ${seed} --verbose`).toBeUndefined();
    situations.merge(result.situations);
  });

  step('meet every frequent situation within these seeds', () => {
    expect(situations.missing('frequent with apps')).toEqual([]);
  });
});

test('one seed is one run, bit for bit', async () => {
  expect((await runApps(1)).traceHash).toBe((await runApps(1)).traceHash);
});
