// The route that deletes a plugin.

import type { FastifyInstance } from 'fastify';
import type { ApiContext } from '../../server/api/context.ts';
import { deleteRoute } from '../../server/api/resources/deleting.ts';
import { deletion } from '../../server/api/spec/object-writes.ts';
import type { Route } from '../../server/api/spec/route.ts';

export const pluginSpec: readonly Route[] = [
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

export function pluginRoutes(app: FastifyInstance, context: ApiContext): void {
  deleteRoute(app, context, 'Plugin', 'plugin.delete');
}
