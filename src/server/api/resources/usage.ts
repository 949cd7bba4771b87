// Resource usage of replicas and nodes, served by the leader, to which the agents report.

import { OrionError } from '../../../lib/errors.ts';
import { type UsageRange, usageRangeSchema } from '../../../protocol/agent/usage.ts';
import { sendJson } from '../context.ts';
import { handle, type Handler } from '../handle.ts';
import type { Query } from '../request.ts';
import { jsonResponse, type Parameter, type Spec, unavailable } from '../spec/route.ts';
import { findObject } from './reading.ts';

const common = {
  method: 'get',
  access: 'readonly',
  tag: 'usage',
  errors: ['NOT_FOUND', ...unavailable],
} as const;

const range: Parameter = {
  name: 'range',
  description: '15m in steps of 10 seconds, or 24h in steps of 5 minutes; default: 15m',
  schema: { type: 'string', enum: usageRangeSchema.options },
};

export const usageSpec = {
  now: {
    ...common,
    path: '/api/usage',
    errors: unavailable,
    linked: true,
    summary: 'Get the current resource usage of replicas and nodes',
    description: 'Agents report it every 5 seconds.',
    responses: { 200: jsonResponse('Usage', 'the latest reports that the leader has received') },
  },
  ofService: {
    ...common,
    path: '/api/services/{name}/usage',
    linked: true,
    summary: 'Get the resource usage of a service over time',
    query: [range],
    responses: { 200: jsonResponse('ServiceUsage', 'the history that the agents keep') },
  },
  ofNode: {
    ...common,
    path: '/api/nodes/{name}/usage',
    linked: true,
    summary: 'Get the resource usage of a node over time',
    query: [range],
    responses: { 200: jsonResponse('NodeHistory', 'the history that its agent keeps') },
  },
} as const satisfies Spec;

export const usageRoutes: readonly Handler[] = [
  handle(usageSpec.now, async ({ context, reply, isLeader, forward }) =>
    isLeader() ? sendJson(reply, 200, context.usage.now()) : forward(),
  ),

  handle(usageSpec.ofService, async (call) => {
    const { context, reply, params, view } = call;
    const range = parseRange(call.readQuery());
    if (!call.isLeader()) return call.forward();
    findObject(view, 'Service', params.name);
    return sendJson(reply, 200, await context.usage.ofService(params.name, range));
  }),

  handle(usageSpec.ofNode, async (call) => {
    const { context, reply, view } = call;
    const { name } = call.params;
    const range = parseRange(call.readQuery());
    if (!call.isLeader()) return call.forward();
    findObject(view, 'Node', name);
    const history = await context.usage.ofNode(name, range);
    if (history !== undefined) return sendJson(reply, 200, history);
    const message = `Node ${name} has no usage history: it is not connected.`;
    throw new OrionError('NOT_FOUND', message);
  }),
];

function parseRange({ range = '15m' }: Query<string>): UsageRange {
  const { data } = usageRangeSchema.safeParse(range);
  if (data !== undefined) return data;
  throw new OrionError('MALFORMED', `range must be ${usageRangeSchema.options.join(' or ')}.`);
}
