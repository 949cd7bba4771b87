// Composes the routes of queues. Producers and consumers share one batcher, and so their log entries.

import type { FastifyInstance } from 'fastify';
import type { Clock } from '../../lib/clock.ts';
import { OrionError } from '../../lib/errors.ts';
import { restrictedRoleOf } from '../../server/api/callers.ts';
import type { ApiContext } from '../../server/api/context.ts';
import { Privileges } from '../../server/state/privileged.ts';
import { Batcher } from './batcher.ts';
import { deliveryRoutes, takeRoute } from './consuming.ts';
import { LongPolls } from './long-polls.ts';
import { bulkRoutes, inspectionRoutes } from './managing.ts';
import { producerRoutes } from './producing.ts';
import type { OfQueue } from './requests.ts';

export function queueRoutes(app: FastifyInstance, context: ApiContext, clock: Clock): void {
  const batcher = new Batcher(context.controlPlane, clock);
  const polls = new LongPolls(context.controlPlane, context.unredactedView, batcher, clock);
  inspectionRoutes(app, context);
  app.register(async (changes) => {
    // A batch has the steps of many callers, so apply cannot check their roles.
    changes.addHook<OfQueue>('preHandler', async ({ raw, params }) => {
      const protection =
        restrictedRoleOf(raw) && Privileges.in(context.unredactedView).protectionOfQueue(params.name);
      if (protection !== undefined) throw new OrionError('FORBIDDEN', protection);
    });
    producerRoutes(changes, context, batcher);
    takeRoute(changes, context, polls);
    deliveryRoutes(changes, context, batcher);
    bulkRoutes(changes, context);
  });
}
