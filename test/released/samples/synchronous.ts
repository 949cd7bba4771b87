// A synchronous volume as the state has it before its first use. It has no image and no mirror: those need DRBD, and a kernel for each node.

import assert from 'node:assert/strict';
import { currentBuild } from '../build.ts';
import { apply, type Sample } from './sample.ts';

export const synchronous: Sample = {
  level: 4,

  write: (site, { build }) =>
    apply(site, build, 'orders', { volumes: [{ name: 'orders', sync: true, size: '64Mi' }] }),

  uses: {
    'the manifest of the synchronous volume is unchanged': async (site) =>
      assert.equal(
        await site.orion(currentBuild, 'apply', '-f', 'orders/orion.json'),
        'volume/orders unchanged\n',
      ),
  },
};
