// Node maintenance: cordon, drain, labels, trust, and the plans for the loss of a node and for rebalancing.

import type { FastifyRequest } from 'fastify';
import type { ClusterView, LossResponse } from '../../../protocol/api/api.ts';
import type { RebalanceResponse } from '../../../protocol/api/rebalance.ts';
import { addressWithout, quorumWithout, servicesWithout } from '../../control/machine-loss.ts';
import { type ApiContext, sendJson, sendWritten } from '../context.ts';
import { handle, type Handler } from '../handle.ts';
import { passOn } from '../pass-on.ts';
import { preconditionsOf, queryOf } from '../request.ts';
import { nodeSpec } from '../spec/objects.ts';
import type { NamedRoute } from '../spec/route.ts';
import { submit } from '../submit.ts';
import { needsLeader } from './live-status.ts';
import { absent, viewFor } from './reading.ts';

/** Undefined for a stale read on a follower, which must work without a leader. */
async function leaderView(
  { controlPlane }: ApiContext,
  request: FastifyRequest,
): Promise<ClusterView | undefined> {
  if (controlPlane.controlTerm() !== undefined) return controlPlane.cluster();
  const { consistency } = request.query as { readonly consistency?: string };
  return consistency === 'stale' ? undefined : (await controlPlane.stats()).cluster;
}

export const nodeRoutes: readonly Handler[] = [
  handle(nodeSpec.loss, async ({ context, request, reply, params: { name } }) => {
    const view = await viewFor(request, reply, context);
    const node = view.nodes.get(name);
    if (node === undefined) throw absent('nodes', name);
    if (needsLeader(context, request, 'volume')) return passOn(context, request, reply);
    const cluster = await leaderView(context, request);
    const quorum = cluster && quorumWithout(node, [...view.nodes.values()], cluster);
    const { volumes, failovers } = context.ports.planVolumeLoss(name);
    const placement = await context.turns.run(context.planner.loss(name, failovers));
    const response: LossResponse = {
      placement,
      ...(volumes.length > 0 && { volumes }),
      ...servicesWithout(name, view, { placement, quorum }),
      quorum,
      address: addressWithout(name, view),
    };
    return sendJson(reply, 200, response);
  }),

  handleMark(nodeSpec.cordon, { kind: 'node.schedule', schedulable: false }),
  handleMark(nodeSpec.uncordon, { kind: 'node.schedule', schedulable: true }),
  handleMark(nodeSpec.trust, { kind: 'node.trust', trusted: true }),
  handleMark(nodeSpec.untrust, { kind: 'node.trust', trusted: false }),

  handle(nodeSpec.drain, async ({ context, request, reply, params, readBody }) => {
    const target = readTarget(request, params.name);
    const asked = await readBody();
    return sendWritten(reply, await submit(context, request, { kind: 'node.drain', ...asked, ...target }));
  }),

  handle(nodeSpec.labels, async ({ context, request, reply, params, readBody }) => {
    const target = readTarget(request, params.name);
    const { labels } = await readBody();
    return sendWritten(reply, await submit(context, request, { kind: 'node.label', labels, ...target }));
  }),

  handle(nodeSpec.rebalance, async ({ context, request, reply }) => {
    await viewFor(request, reply, context);
    const response: RebalanceResponse = { moves: await context.turns.run(context.planner.rebalance()) };
    return sendJson(reply, 200, response);
  }),
];

type Mark =
  | { readonly kind: 'node.schedule'; readonly schedulable: boolean }
  | { readonly kind: 'node.trust'; readonly trusted: boolean };

function handleMark(route: NamedRoute<'CordonBody'>, mark: Mark): Handler {
  return handle(route, async ({ context, request, reply, params, readFields }) => {
    const target = readTarget(request, params.name);
    await readFields();
    return sendWritten(reply, await submit(context, request, { ...mark, ...target }));
  });
}

/** Returns the node that a write is for, and its preconditions. Throws MALFORMED for a query. */
function readTarget(
  request: FastifyRequest,
  name: string,
): { readonly name: string; readonly ifMatch?: string } {
  queryOf(request, []);
  const { ifMatch } = preconditionsOf(request, { match: true, create: false });
  return { name, ...(ifMatch !== undefined && { ifMatch }) };
}
