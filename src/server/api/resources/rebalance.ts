// Rebalancing: plans moves of replicas that even out the nodes, and performs one move at a time.

import type { FastifyInstance } from 'fastify';
import { parseFields } from '../../../model/documents/parse-fields.ts';
import { moveBodySchema, type RebalanceResponse } from '../../../protocol/api/rebalance.ts';
import { type ApiContext, sendJson, sendWritten } from '../context.ts';
import { bodyTextOf, preconditionsOf, queryOf } from '../request.ts';
import { submit } from '../submit.ts';
import { viewFor } from './reading.ts';

export function rebalanceRoutes(app: FastifyInstance, context: ApiContext): void {
  const { bodies, planner, turns } = context;

  app.get('/api/rebalance', async (request, reply) => {
    await viewFor(request, reply, context);
    const response: RebalanceResponse = { moves: await turns.run(planner.rebalance()) };
    return sendJson(reply, 200, response);
  });

  app.post<{ Params: { name: string } }>('/api/services/:name/move', async (request, reply) => {
    queryOf(request, []);
    const { name } = request.params;
    const fields = await bodies.fields(bodyTextOf(request), { required: ['index', 'node'], optional: [] });
    const wanted = parseFields(moveBodySchema, fields);
    const preconditions = preconditionsOf(request, { match: true, create: false });
    return sendWritten(
      reply,
      await submit(context, request, { kind: 'service.move', name, ...wanted, ...preconditions }),
    );
  });
}
