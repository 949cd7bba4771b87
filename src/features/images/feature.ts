// Container images without a registry. The feature `archives` stores their layers, and agent/images/ brings them into engines.

import type { Feature } from '../../server/feature.ts';
import { imageRoutes, imageSpec } from './routes.ts';

export const imageFeature = {
  spec: imageSpec,
  start: ({ ports }) => ({ routes: imageRoutes(ports) }),
} satisfies Feature;
