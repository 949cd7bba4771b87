// Webhooks: HTTP requests that start jobs.

import type { Feature } from '../../server/feature.ts';
import { hookRoutes } from './routes.ts';
import { webhookSpec } from './spec.ts';

export const webhookFeature = {
  routes: { spec: webhookSpec, serve: hookRoutes },
} satisfies Feature;
