// Off-site backups of volumes with restic. The leader schedules backups and restore tests (controller.ts),
// sends them to agents as orders (orders.ts), and watches the targets (targets.ts, checks.ts). Only agents
// run restic (agent/volume-backups/).

import { randomId } from '../../lib/hash.ts';
import type { Feature } from '../../server/feature.ts';
import { volumeFeedOf } from '../volumes/feed.ts';
import { RepositoryChecks } from './checks.ts';
import { BackupController } from './controller.ts';
import { backupListsOf } from './lists.ts';
import { backupMetrics } from './metrics.ts';
import { backupOrdersFor, stableDelivery } from './orders.ts';
import { backupRoutes, backupSpec } from './routes.ts';
import { TargetReview } from './target-review.ts';

export const backupFeature = {
  spec: backupSpec,
  start: (host) => {
    const { peer, propose, deliver, onEvent, clock, logError } = host;
    const { view } = peer;
    const { targets } = backupListsOf(host);
    const feed = volumeFeedOf(host);
    const facts = { view, targets, deliver: stableDelivery(view, deliver) };
    feed.addOrders((node) => {
      const restic = backupOrdersFor(facts, node);
      return restic === undefined ? {} : { restic };
    });
    const controller = new BackupController({
      ...facts,
      states: feed.states,
      propose,
      wallMs: () => clock.wallMs(),
      newId: randomId,
      onEvent,
      onError: logError('failed to schedule or record a backup'),
    });
    const onError = logError('failed to check a backup target');
    const upkeep = { ...facts, clock, onError };
    return {
      controllers: [controller, new TargetReview(upkeep), new RepositoryChecks(upkeep)],
      routes: backupRoutes(targets),
      metrics: backupMetrics(view),
    };
  },
} satisfies Feature;
