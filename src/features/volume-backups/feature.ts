// Off-site backups of volumes by restic. Agents run it (agent/volume-backups/).

import { messageOf } from '../../lib/errors.ts';
import { randomId } from '../../lib/hash.ts';
import type { Feature } from '../../server/feature.ts';
import { RepositoryChecks } from './checks.ts';
import { BackupController } from './controller.ts';
import { backupMetrics } from './metrics.ts';
import { backupOrdersFor, stableDelivery } from './orders.ts';
import { backupRoutes, backupSpec } from './routes.ts';
import { TargetReview } from './target-review.ts';

export const backupFeature = {
  spec: backupSpec,
  start: ({ peer, dispatcher, onEvent, clock, log }) => {
    const { view } = peer;
    const { targets } = dispatcher.backups;
    const facts = { view, targets, deliver: stableDelivery(view, dispatcher.deliver) };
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
    const onError = (error: unknown): void =>
      log({ error: messageOf(error) }, 'failed to check a backup target');
    const upkeep = { ...facts, clock, onError };
    return {
      controllers: [controller, new TargetReview(upkeep), new RepositoryChecks(upkeep)],
      routes: backupRoutes(targets),
      metrics: backupMetrics(view),
    };
  },
} satisfies Feature;
