// Resource usage of replicas and nodes, served by the leader, to which the agents report.

import type { FastifyReply, FastifyRequest } from 'fastify';
import { OrionError } from '../../../lib/errors.ts';
import { type UsageRange, usageRangeSchema, type UsageSource } from '../../../protocol/agent/usage.ts';
import type { View } from '../../state/view.ts';
import { sendJson } from '../context.ts';
import { type Call, handle, type Handler } from '../handle.ts';
import { passOn } from '../pass-on.ts';
import { queryOf } from '../request.ts';
import { usageSpec } from '../spec/usage.ts';
import { absent } from './reading.ts';

export const usageRoutes: readonly Handler[] = [
  handle(usageSpec.now, (call) => {
    queryOf(call.request, []);
    return serveOnLeader(call, (usage) => usage.now());
  }),

  handle(usageSpec.ofService, (call) => {
    const range = parseRange(call.request);
    return serveOnLeader(call, (usage, view) => {
      const { name } = call.params;
      if (view.services.get(name) === undefined) throw absent('services', name);
      return usage.ofService(name, range);
    });
  }),

  handle(usageSpec.ofNode, (call) => {
    const range = parseRange(call.request);
    return serveOnLeader(call, async (usage, view) => {
      const { name } = call.params;
      if (view.nodes.get(name) === undefined) throw absent('nodes', name);
      const history = await usage.ofNode(name, range);
      if (history !== undefined) return history;
      const message = `Node ${name} has no usage history: it is not connected, or its agent is too old.`;
      throw new OrionError('NOT_FOUND', message);
    });
  }),
];

async function serveOnLeader(
  { context, request, reply }: Call,
  read: (usage: UsageSource, view: View) => unknown,
): Promise<FastifyReply> {
  if (context.controlPlane.controlTerm() === undefined) return passOn(context, request, reply);
  return sendJson(reply, 200, await read(context.usage, context.viewOf(request.raw)));
}

function parseRange(request: FastifyRequest): UsageRange {
  const { data } = usageRangeSchema.safeParse(queryOf(request, ['range']).range ?? '15m');
  if (data !== undefined) return data;
  throw new OrionError('MALFORMED', `range must be ${usageRangeSchema.options.join(' or ')}.`);
}
