// Plans of a drain, a move and the protection of an app, which the UIs show before a user confirms one. They ask the code that would
// carry it out, and change nothing.

import type { Feature } from '../../server/feature.ts';
import { appPartsOf } from '../apps/feature.ts';
import { planRoutes, planSpec } from './routes.ts';

export const planFeature = {
  spec: planSpec,
  start: (host) => ({ routes: planRoutes(appPartsOf(host)) }),
} satisfies Feature;
