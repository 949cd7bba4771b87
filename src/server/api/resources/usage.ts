// Resource usage of replicas and nodes, served by the leader, to which the agents report.

import { OrionError } from '../../../lib/errors.ts';
import { type UsageRange, usageRangeSchema } from '../../../protocol/agent/usage.ts';
import { sendJson } from '../context.ts';
import { handle, type Handler } from '../handle.ts';
import type { Query } from '../request.ts';
import { usageSpec } from '../spec/usage.ts';
import { findObject } from './reading.ts';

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
    const message = `Node ${name} has no usage history: it is not connected, or its agent is too old.`;
    throw new OrionError('NOT_FOUND', message);
  }),
];

function parseRange({ range = '15m' }: Query<string>): UsageRange {
  const { data } = usageRangeSchema.safeParse(range);
  if (data !== undefined) return data;
  throw new OrionError('MALFORMED', `range must be ${usageRangeSchema.options.join(' or ')}.`);
}
