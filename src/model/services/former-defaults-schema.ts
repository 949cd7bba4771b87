// What a service or job keeps of the network defaults of release 0.5.0, so that its unchanged file still means the same.
// The migration to level 6 sets these marks, and src/server/state/apply/former-defaults.ts follows and removes them.

import { z } from 'zod';

export const formerDefaultsSchema = z
  .strictObject({
    hostNetwork: z
      .literal(true)
      .optional()
      .describe('The upgrade wrote `container.network: host`. That stays until its program changes.'),
    open: z
      .literal(true)
      .optional()
      .describe('The upgrade wrote `reachable: cluster`, since another service names it.'),
    oneNetwork: z
      .literal(true)
      .optional()
      .describe('Its app is still on one network, and may run on a node that cannot enforce isolation.'),
  })
  .optional()
  .describe('The defaults of release 0.5.0 that it keeps.');

export type FormerDefaults = NonNullable<z.infer<typeof formerDefaultsSchema>>;
