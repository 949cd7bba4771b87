// The route that deletes a plugin.

import type { Handler } from '../../server/api/handle.ts';
import { handleDeletion } from '../../server/api/resources/writing.ts';
import { deletion } from '../../server/api/spec/object-writes.ts';
import type { Spec } from '../../server/api/spec/route.ts';

export const pluginSpec = {
  delete: deletion('Plugin', {
    access: 'admin',
    summary: 'Forget a plugin and its undelivered events',
    description:
      'A plugin that is still in the cluster.toml of the leader starts again, with the next event.',
  }),
} as const satisfies Spec;

export const pluginRoutes: readonly Handler[] = [handleDeletion(pluginSpec.delete, 'plugin.delete')];
