// `POST /api/rebalance` and `DELETE /api/rebalance`. The plan is a route of the core (src/server/api/resources/nodes.ts).

import { handle, type Handler } from '../../server/api/handle.ts';
import { idempotencyKey, nothing, type Spec, submitting } from '../../server/api/spec/route.ts';

const common = { path: '/api/rebalance', access: 'admin', tag: 'plans', headers: [idempotencyKey] } as const;

export const rebalanceSpec = {
  start: {
    ...common,
    method: 'post',
    summary: 'Make the moves of a rebalance, one at a time',
    description:
      '`spec.moves` of each node lists those that have yet to leave it. A move that fails ends the rebalance. The event Rebalanced or RebalanceFailed reports its end.',
    body: { schema: 'RebalanceBody', required: true },
    responses: { 204: nothing('it has begun') },
    errors: ['NOT_FOUND', 'INVALID', ...submitting],
  },
  stop: {
    ...common,
    method: 'delete',
    summary: 'Stop a rebalance after its current move',
    responses: { 204: nothing('no further move begins') },
    errors: submitting,
  },
} as const satisfies Spec;

export const rebalanceRoutes: readonly Handler[] = [
  handle(rebalanceSpec.start, async ({ reply, readBody, commit }) => {
    await commit({ kind: 'rebalance.start', ...(await readBody()) });
    return reply.code(204).send();
  }),

  handle(rebalanceSpec.stop, async ({ reply, commit }) => {
    await commit({ kind: 'rebalance.stop' });
    return reply.code(204).send();
  }),
];
