// The recovery sheet. It needs only a route and apply.

import type { Feature } from '../../server/feature.ts';
import { recoverySheetRoutes, recoverySheetSpec } from './routes.ts';

export const recoverySheetFeature = {
  spec: recoverySheetSpec,
  start: ({ config }) => ({ routes: recoverySheetRoutes(config.name) }),
} satisfies Feature;
