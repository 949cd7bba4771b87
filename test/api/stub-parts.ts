// The parts of an API that most of its tests do not use. A test replaces those that it does.

import type { ApiOptions } from '../../src/server/api/api.ts';
import { createBodies } from '../../src/server/api/bodies.ts';
import { noArchives } from './no-archives.ts';
import { noPlan } from './no-plan.ts';
import { noUsage } from './no-usage.ts';
import { noLocking, openRegistrar } from './open-registrar.ts';

export const stubParts = (): Omit<ApiOptions, 'controlPlane'> => ({
  bodies: createBodies(),
  metrics: { contentType: 'text/plain', text: async () => '', onRequest: () => {} },
  logs: { open: () => () => {} },
  planner: noPlan,
  usage: noUsage,
  archives: noArchives,
  registrar: openRegistrar,
  locking: noLocking,
  allowedHosts: [],
  log: () => {},
});
