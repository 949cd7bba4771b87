// Webhooks: HTTP requests that start jobs.

import type { Feature } from '../../server/feature.ts';
import { webhookRoutes } from './routes.ts';
import { webhookSpec } from './spec.ts';

export const webhookFeature = {
  spec: webhookSpec,
  start: (host) => ({ routes: webhookRoutes(host) }),
} satisfies Feature;
