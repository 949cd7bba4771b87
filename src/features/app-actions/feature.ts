// Commands on whole apps. They need only routes and apply.

import type { Feature } from '../../server/feature.ts';
import { ejectionRoutes, ejectionSpec } from './ejection.ts';
import { appActionRoutes, appActionSpec } from './routes.ts';

export const appActionFeature = {
  spec: { ...appActionSpec, ...ejectionSpec },
  start: (host) => ({ routes: [...appActionRoutes, ...ejectionRoutes(host)] }),
} satisfies Feature;
