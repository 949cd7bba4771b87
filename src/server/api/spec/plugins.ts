// The routes of plugins, beside those that read every kind.

import { deletion } from './object-writes.ts';
import type { Route } from './route.ts';

export const routesOfPlugins: readonly Route[] = [
  deletion(
    'Plugin',
    {
      summary: 'Forget a plugin and its undelivered events',
      description:
        'A plugin that is still in the cluster.toml of the leader starts again, with the next event.',
    },
    { access: 'admin' },
  ),
];
