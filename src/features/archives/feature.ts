// Archives: the source files of services, which every peer stores outside the log.

import { join } from 'node:path';
import { nodeHttp } from '../../platform/net/node-http.ts';
import type { Feature } from '../../server/feature.ts';
import { PeerArchives } from './archives.ts';
import { ArchiveController } from './controller.ts';
import { restoreArchives } from './restoring.ts';
import { archiveRoutes } from './routes.ts';
import { archiveSpec } from './spec.ts';

export const archiveFeature = {
  spec: archiveSpec,
  start: async (host) => {
    const { peer, dataDir, onStop, clock, log } = host;
    const archives = await PeerArchives.open({
      directory: join(dataDir, 'archives'),
      id: host.id,
      controlPlane: peer,
      http: nodeHttp,
      security: host.securityToPeers,
      clock,
      report: log,
    });
    onStop(() => archives.close());
    const controller = new ArchiveController({
      archives,
      controlPlane: peer,
      clock,
      alarm: (message) => peer.setLack(message),
      setPromotable: (learners) => peer.setPromotable(learners),
      report: log,
    });
    controller.start();
    onStop(async () => controller.stop());
    return { routes: archiveRoutes(archives), ports: { archives } };
  },
  restore: async (dataDir, header, read) => {
    if (header.archives !== undefined) await restoreArchives(join(dataDir, 'archives'), read());
  },
} satisfies Feature;
