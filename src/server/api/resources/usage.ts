// Resource usage of replicas and nodes, served by the leader, to which the agents report.

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { OrionError } from '../../../lib/errors.ts';
import { type UsageRange, usageRangeSchema } from '../../../protocol/agent/usage.ts';
import { type ApiContext, sendJson } from '../context.ts';
import { passOn } from '../pass-on.ts';
import { queryOf } from '../request.ts';
import { absent } from './reading.ts';

type Named = { Params: { name: string } };

export function usageRoutes(app: FastifyInstance, context: ApiContext): void {
  const { controlPlane, viewOf, usage } = context;

  /** `read` is asked on the leader alone. */
  const serve = async (
    request: FastifyRequest,
    reply: FastifyReply,
    read: () => unknown,
  ): Promise<FastifyReply> => {
    if (controlPlane.controlTerm() === undefined) return passOn(context, request, reply);
    return sendJson(reply, 200, await read());
  };

  app.get('/api/usage', (request, reply) => {
    queryOf(request, []);
    return serve(request, reply, () => usage.now());
  });

  app.get<Named>('/api/services/:name/usage', (request, reply) => {
    const range = rangeOf(request);
    return serve(request, reply, () => {
      const { name } = request.params;
      if (viewOf(request.raw).services.get(name) === undefined) throw absent('services', name);
      return usage.ofService(name, range);
    });
  });

  app.get<Named>('/api/nodes/:name/usage', (request, reply) => {
    const range = rangeOf(request);
    return serve(request, reply, async () => {
      const { name } = request.params;
      if (viewOf(request.raw).nodes.get(name) === undefined) throw absent('nodes', name);
      const history = await usage.ofNode(name, range);
      if (history !== undefined) return history;
      const message = `Node ${name} has no usage history: it is not connected, or its agent is too old.`;
      throw new OrionError('NOT_FOUND', message);
    });
  });
}

function rangeOf(request: FastifyRequest): UsageRange {
  const { data } = usageRangeSchema.safeParse(queryOf(request, ['range']).range ?? '15m');
  if (data !== undefined) return data;
  throw new OrionError('MALFORMED', `range must be ${usageRangeSchema.options.join(' or ')}.`);
}
