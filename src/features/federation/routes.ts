// The routes of federation. Their handlers are loaded on first use.

import type { FastifyInstance } from 'fastify';
import type { Clock } from '../../lib/clock.ts';
import { type ApiContext, sendJson, sendWritten } from '../../server/api/context.ts';
import { alwaysContinue } from '../../server/api/request.ts';
import { deleteRoute } from '../../server/api/resources/deleting.ts';
import type { GuardedUpgrade } from '../../server/api/upgrades.ts';

const memberApi = '/clusters/:name/api/*';

export function federationRoutes(app: FastifyInstance, context: ApiContext, clock: Clock): void {
  deleteRoute(app, context, 'Cluster', 'cluster.delete');
  deleteRoute(app, context, 'Hub', 'hub.delete');

  app.post('/api/clusters', async (request, reply) => {
    const { invite } = await import('./joining.ts');
    return sendJson(reply, 201, await invite(context, request, clock.wallMs()));
  });

  app.post<{ Params: { name: string } }>('/api/clusters/:name/enrol', async (request, reply) => {
    const { enrol } = await import('./joining.ts');
    return sendJson(reply, 200, await enrol(context, request, request.params.name));
  });

  app.post('/api/hubs', async (request, reply) => {
    const { join } = await import('./joining.ts');
    return sendWritten(reply, await join(context, request));
  });

  app.register(async (scope) => {
    // Bodies are streamed to the member, which limits and parses them.
    scope.removeAllContentTypeParsers();
    scope.addContentTypeParser('*', (_request, _body, done) => done(null));
    alwaysContinue(scope);
    scope.route({
      method: ['GET', 'PUT', 'POST', 'DELETE'],
      url: memberApi,
      handler: async (request, reply) =>
        (await import('./gateway.ts')).forwardRequest(context, request, reply),
    });
  });
}

export const federationUpgrades = (context: ApiContext): Record<string, GuardedUpgrade> => ({
  [memberApi]: {
    access: 'readonly',
    upgrade: async (...upgrade) => (await import('./gateway.ts')).forwardUpgrade(context, ...upgrade),
  },
  '/ws/clusters/:name': {
    access: 'public', // The member's key authenticates it.
    upgrade: async (...upgrade) => (await import('./gateway.ts')).acceptLink(context, ...upgrade),
  },
});
