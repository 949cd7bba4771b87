// The feature registry, API part: the route handlers of each feature. spec/table.ts lists their roles and OpenAPI entries.

import type { FastifyInstance } from 'fastify';
import { archiveRoutes } from '../../features/archives/routes.ts';
import { certificateRoutes } from '../../features/certificates/routes.ts';
import { queueRoutes } from '../../features/queues/queues.ts';
import { hookRoutes } from '../../features/webhooks/routes.ts';
import type { Clock } from '../../lib/clock.ts';
import type { ApiContext } from './context.ts';

type AddRoutes = (app: FastifyInstance, context: ApiContext, clock: Clock) => void;

export const featureRoutes: readonly AddRoutes[] = [
  archiveRoutes,
  certificateRoutes,
  hookRoutes,
  queueRoutes,
];
