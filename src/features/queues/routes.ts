// Composes the routes of queues. Producers and consumers share one batcher, and so their log entries.

import type { FastifyInstance } from 'fastify';
import type { Clock } from '../../lib/clock.ts';
import type { ApiContext } from '../../server/api/context.ts';
import { Batcher } from './batcher.ts';
import { deliveryRoutes, takeRoute } from './consuming.ts';
import { LongPolls } from './long-polls.ts';
import { bulkRoutes, inspectionRoutes } from './managing.ts';
import { producerRoutes } from './producing.ts';

export function queueRoutes(app: FastifyInstance, context: ApiContext, clock: Clock): void {
  const batcher = new Batcher(context.controlPlane, clock);
  producerRoutes(app, context, batcher);
  takeRoute(app, context, new LongPolls(context.controlPlane, context.unredactedView, batcher, clock));
  deliveryRoutes(app, context, batcher);
  inspectionRoutes(app, context);
  bulkRoutes(app, context);
}
