// The routes for Prometheus. Followers forward those that need the agents to the leader.

import type { Duplex } from 'node:stream';
import type { Clock } from '../../lib/clock.ts';
import { OrionError } from '../../lib/errors.ts';
import type { Assignment } from '../../model/objects.ts';
import { sendJson } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { ReplyStream } from '../../server/api/reply-stream.ts';
import { findObject } from '../../server/api/resources/reading.ts';
import { consistency, fresh, type Spec, textResponse, unavailable } from '../../server/api/spec/route.ts';
import type { View } from '../../server/state/view.ts';
import { endpointOf, targetGroups } from './discovery.ts';
import { textFormat } from './exposition.ts';
import { Scraper } from './scraper.ts';

const common = { method: 'get', access: 'readonly', tag: 'usage', errors: unavailable } as const;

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

export const metricsSpec = {
  cluster: {
    ...common,
    path: '/metrics/cluster',
    summary: 'Get the metrics of the cluster, for Prometheus',
    description: "Every peer returns the leader's values.",
    responses: { 200: textResponse('in the text format of Prometheus') },
  },
  discovery: {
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
  scrape: {
    ...common,
    path: '/api/assignments/{name}/metrics',
    linked: true,
    summary: 'Scrape a replica',
    description:
      'Requests the port and path in `metrics` of its service, with the Accept and Accept-Encoding of this request.',
    responses: { 200: textResponse("the replica's response; OpenMetrics or protobuf if it was negotiated") },
    errors: ['NOT_FOUND', 'SCRAPE_FAILED', ...unavailable],
  },
} as const satisfies Spec;

interface MetricsSources {
  /** Renders the metrics of the cluster in the text format of Prometheus. */
  clusterMetrics(view: View): string;
  /** Connects to a port of a replica, by its name, until `signal` aborts. */
  openPort(replica: Assignment, port: string, signal: AbortSignal): Promise<Duplex>;
}

export function metricsRoutes(sources: MetricsSources, clock: Clock): readonly Handler[] {
  const scraper = new Scraper(clock);
  return [
    handle(metricsSpec.cluster, async ({ reply, view, isLeader, forward }) => {
      if (!isLeader()) return forward();
      return reply.header('content-type', textFormat).send(sources.clusterMetrics(view));
    }),

    handle(metricsSpec.discovery, async ({ context, request, reply, readView }) => {
      const view = await readView();
      return sendJson(reply, 200, targetGroups(view, request.host, context.access.isLocked()));
    }),

    handle(metricsSpec.scrape, async (call) => {
      const { context, request, reply, view } = call;
      const { name } = call.params;
      if (!call.isLeader()) return call.forward();
      const replica = findObject(view, 'Assignment', name);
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
          connect: (signal) => sources.openPort(replica, endpoint.port, signal),
        },
        new ReplyStream(request, reply, context.clients),
      );
      return reply;
    }),
  ];
}
