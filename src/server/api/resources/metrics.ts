// `GET /metrics` for Prometheus, and the hook that counts API requests.

import type { FastifyInstance } from 'fastify';
import type { ApiContext } from '../context.ts';
import { handle, type Handler } from '../handle.ts';
import { healthSpec } from '../spec/cluster.ts';

export const metricRoutes: readonly Handler[] = [
  handle(healthSpec.metrics, async ({ context, reply }) =>
    reply.header('content-type', context.metrics.contentType).send(await context.metrics.text()),
  ),
];

/** Has every request counted once it has ended; those that match no route under one name. */
export function countRequests(app: FastifyInstance, { metrics }: ApiContext): void {
  app.addHook('onResponse', (request, reply, done) => {
    metrics.onRequest({
      method: request.is404 ? 'none' : request.method,
      route: request.is404 ? 'none' : (request.routeOptions.url ?? 'none'),
      status: reply.statusCode,
      milliseconds: reply.elapsedTime,
    });
    done();
  });
}
