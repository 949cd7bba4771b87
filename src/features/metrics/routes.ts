// The routes for Prometheus. Followers forward those that need the agents to the leader.

import type { FastifyInstance } from 'fastify';
import type { Clock } from '../../lib/clock.ts';
import { OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { type ApiContext, sendJson } from '../../server/api/context.ts';
import { passOn } from '../../server/api/pass-on.ts';
import { ReplyStream } from '../../server/api/reply-stream.ts';
import { queryOf } from '../../server/api/request.ts';
import { absent, viewFor } from '../../server/api/resources/reading.ts';
import { consistency, fresh, type Route, unavailable } from '../../server/api/spec/route.ts';
import { endpointOf, targetGroups } from './discovery.ts';
import { textFormat } from './exposition.ts';
import { scrapeLimits } from './limits.ts';
import { Scraper } from './scraper.ts';

const common = { method: 'get', access: 'readonly', tag: 'usage', errors: unavailable } as const;
const text = { type: 'text/plain', schema: { type: 'string' } };

const targetGroupsSchema = {
  type: 'array',
  items: {
    type: 'object',
    required: ['targets', 'labels'],
    properties: {
      targets: { type: 'array', items: { type: 'string' } },
      labels: { type: 'object', additionalProperties: { type: 'string' } },
    },
  },
};

export const metricsSpec: readonly Route[] = [
  {
    ...common,
    path: '/metrics/cluster',
    summary: 'Get the metrics of the cluster, for Prometheus',
    description: "Every peer returns the leader's values.",
    responses: { 200: { description: 'in the text format of Prometheus', content: text } },
  },
  {
    ...common,
    path: '/api/discovery/prometheus',
    summary: 'List the replicas that Prometheus can scrape',
    description: 'For `http_sd_configs`. The address of each target is the Host of this request.',
    query: [consistency],
    responses: {
      200: fresh({
        description: 'a target for each replica of the services with `metrics`',
        content: { type: 'application/json', schema: targetGroupsSchema },
      }),
    },
  },
  {
    ...common,
    path: '/api/assignments/{name}/metrics',
    summary: 'Scrape a replica',
    description:
      'Requests the port and path in `metrics` of its service, with the Accept and Accept-Encoding of this request.',
    responses: {
      200: {
        description: "the replica's response; OpenMetrics or protobuf if it was negotiated",
        content: text,
      },
    },
    errors: ['NOT_FOUND', 'SCRAPE_FAILED', ...unavailable],
  },
];

export function metricsRoutes(app: FastifyInstance, context: ApiContext, clock: Clock): void {
  const { controlPlane, viewOf, monitoring, clients, access } = context;
  const scraper = new Scraper(clock);
  const isFollower = (): boolean => controlPlane.controlTerm() === undefined;

  app.get('/metrics/cluster', async (request, reply) => {
    queryOf(request, []);
    if (isFollower() || monitoring === undefined) return passOn(context, request, reply);
    return reply.header('content-type', textFormat).send(monitoring.clusterMetrics(viewOf(request.raw)));
  });

  app.get('/api/discovery/prometheus', async (request, reply) => {
    const view = await viewFor(request, reply, context);
    return sendJson(reply, 200, targetGroups(view, request.host, access.isLocked()));
  });

  app.get<{ Params: { name: string } }>('/api/assignments/:name/metrics', async (request, reply) => {
    queryOf(request, []);
    if (isFollower() || monitoring === undefined)
      return passOn(context, request, reply, scrapeLimits.timeoutMs + limits.requestMs);
    const { name } = request.params;
    const view = viewOf(request.raw);
    const replica = view.assignments.get(name);
    if (replica === undefined) throw absent('assignments', name);
    const endpoint = endpointOf(view, replica);
    if (endpoint === undefined) {
      throw new OrionError(
        'NOT_FOUND',
        `Replica ${name} has no metrics: add \`metrics: { port }\` to its service.`,
      );
    }
    await scraper.relay(
      {
        replica: name,
        path: endpoint.path,
        headers: request.headers,
        connect: (signal) => monitoring.openPort(replica, endpoint.port, signal),
      },
      new ReplyStream(request, reply, clients),
    );
    return reply;
  });
}
