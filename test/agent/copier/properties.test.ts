// Random trees and edits, with rsync as the oracle. COPIER_RUNS sets the number of cases.

import { test } from 'vitest';
import { expectFaithfulCopies } from './properties.ts';
import { canCompare } from './rig.ts';

test.skipIf(!canCompare)('each holder has what the volumes had at one moment', async () => {
  await expectFaithfulCopies(Number(process.env['COPIER_RUNS'] ?? 20));
});
