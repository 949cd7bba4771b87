// Commands on whole apps. They need only routes and apply.

import type { Feature } from '../../server/feature.ts';
import { appActionRoutes, appActionSpec } from './routes.ts';

export const appActionFeature = {
  spec: appActionSpec,
  start: () => ({ routes: appActionRoutes }),
} satisfies Feature;
