// Random trees and edits on each file system, with rsync as the oracle. COPIER_RUNS sets the number of cases.

import { expect, test } from 'vitest';
import { canMount, fileSystems, mountDisk } from './disks.ts';
import { expectFaithfulCopies } from './properties.ts';

const runs = Number(process.env['COPIER_RUNS'] ?? 8);

for (const type of fileSystems) {
  test.skipIf(!canMount(type))(
    `on ${type}, each holder has what the volumes had at one moment`,
    async () => {
      const methods = await expectFaithfulCopies(
        type === 'mergerfs' ? Math.ceil(runs / 2) : runs,
        mountDisk(type).path,
      );
      expect(methods.has('snapshot') && type !== 'btrfs').toBe(false);
    },
    3_600_000,
  );
}
