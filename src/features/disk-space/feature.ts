// Disk space: keeps new work away from nodes whose disks are full.

import type { Feature } from '../../server/feature.ts';
import { DiskController } from './controller.ts';

export const diskSpaceFeature = {
  start: ({ peer, propose, usage, logError }) => ({
    controllers: [
      new DiskController({
        view: peer.view,
        diskOf: (node) => usage.diskOf(node),
        propose,
        onError: logError('cannot record the disk space of a node'),
      }),
    ],
  }),
} satisfies Feature;
