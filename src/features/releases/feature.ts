// Releases of orion itself. The feature `archives` stores and replicates their files.

import type { Feature } from '../../server/feature.ts';
import { installRoutes, installSpec } from './install-routes.ts';
import { releaseRoutes, releaseSpec } from './routes.ts';

export const releaseFeature = {
  spec: { ...releaseSpec, ...installSpec },
  start: ({ ports }) => ({ routes: [...releaseRoutes(ports), ...installRoutes(ports)] }),
} satisfies Feature;
