// Off-site backups of volumes by restic. Agents run it (agent/volumes/backups/).

import { messageOf } from '../../lib/errors.ts';
import { randomId } from '../../lib/hash.ts';
import type { Feature } from '../../server/feature.ts';
import { BackupController } from './controller.ts';
import { backupMetrics } from './metrics.ts';
import { backupOrdersFor, stableDelivery } from './orders.ts';
import { backupRoutes, backupSpec } from './routes.ts';

export const backupFeature = {
  routes: { spec: backupSpec, serve: backupRoutes },
  start: ({ peer, dispatcher, onEvent, clock, log }) => {
    const { view } = peer;
    const facts = { view, deliver: stableDelivery(view, dispatcher.deliver) };
    dispatcher.volumes.addOrders((node) => {
      const restic = backupOrdersFor(facts, node);
      return restic === undefined ? {} : { restic };
    });
    const controller = new BackupController({
      ...facts,
      states: dispatcher.volumes.states,
      propose: (term, body) => peer.proposeAsLeader(term, body),
      wallMs: () => clock.wallMs(),
      newId: randomId,
      onEvent,
      onError: (error) => log({ error: messageOf(error) }, 'failed to schedule or record a backup'),
    });
    return { controllers: [controller], metrics: backupMetrics(view) };
  },
} satisfies Feature;
