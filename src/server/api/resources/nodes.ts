// Node maintenance: cordon, drain, labels, trust, and the plan for the loss of a node.

import type { FastifyInstance, FastifyRequest } from 'fastify';
import { parseFields } from '../../../model/documents/parse-fields.ts';
import type { ClusterView, LossResponse } from '../../../protocol/api/api.ts';
import { drainBodySchema, labelsBodySchema } from '../../../protocol/api/maintenance.ts';
import { addressWithout, quorumWithout, servicesWithout } from '../../control/machine-loss.ts';
import { planVolumeLoss } from '../../control/volumes/loss.ts';
import { type ApiContext, sendJson, sendWritten } from '../context.ts';
import { passOn } from '../pass-on.ts';
import { bodyTextOf, optionalBodyOf, preconditionsOf, queryOf } from '../request.ts';
import { submit } from '../submit.ts';
import { needsLeader } from './live-status.ts';
import { absent, viewFor } from './reading.ts';

type Named = { Params: { name: string } };

/** Undefined for a stale read on a follower, which must work without a leader. */
async function leaderView(
  { controlPlane }: ApiContext,
  request: FastifyRequest,
): Promise<ClusterView | undefined> {
  if (controlPlane.controlTerm() !== undefined) return controlPlane.cluster();
  const { consistency } = request.query as { readonly consistency?: string };
  return consistency === 'stale' ? undefined : (await controlPlane.stats()).cluster;
}

export function nodeRoutes(app: FastifyInstance, context: ApiContext): void {
  const { planner, turns } = context;

  app.get<{ Params: { name: string } }>('/api/nodes/:name/loss', async (request, reply) => {
    const view = await viewFor(request, reply, context);
    const { name } = request.params;
    const node = view.nodes.get(name);
    if (node === undefined) throw absent('nodes', name);
    if (needsLeader(context, request, 'volume')) return passOn(context, request, reply);
    const cluster = await leaderView(context, request);
    const quorum = cluster && quorumWithout(node, [...view.nodes.values()], cluster);
    const { volumes, failovers } = planVolumeLoss(name, {
      view: context.unredactedView,
      states: context.volumes,
    });
    const placement = await turns.run(planner.loss(name, failovers));
    const response: LossResponse = {
      placement,
      ...(volumes.length > 0 && { volumes }),
      ...servicesWithout(name, view, { placement, quorum }),
      quorum,
      address: addressWithout(name, view),
    };
    return sendJson(reply, 200, response);
  });

  for (const [verb, command] of [
    ['cordon', { kind: 'node.schedule', schedulable: false }],
    ['uncordon', { kind: 'node.schedule', schedulable: true }],
    ['trust', { kind: 'node.trust', trusted: true }],
    ['untrust', { kind: 'node.trust', trusted: false }],
  ] as const) {
    app.post<Named>(`/api/nodes/:name/${verb}`, async (request, reply) => {
      const target = targetOf(request);
      await context.bodies.fields(optionalBodyOf(request), { required: [], optional: [] });
      return sendWritten(reply, await submit(context, request, { ...command, ...target }));
    });
  }

  app.post<Named>('/api/nodes/:name/drain', async (request, reply) => {
    const target = targetOf(request);
    const names = { required: [], optional: ['deadlineSeconds'] };
    const fields = await context.bodies.fields(optionalBodyOf(request), names);
    const asked = parseFields(drainBodySchema, fields);
    return sendWritten(reply, await submit(context, request, { kind: 'node.drain', ...asked, ...target }));
  });

  app.post<Named>('/api/nodes/:name/labels', async (request, reply) => {
    const target = targetOf(request);
    const fields = await context.bodies.fields(bodyTextOf(request), { required: ['labels'], optional: [] });
    const { labels } = parseFields(labelsBodySchema, fields);
    return sendWritten(reply, await submit(context, request, { kind: 'node.label', labels, ...target }));
  });
}

/** The node that a write is for, and its preconditions. Throws MALFORMED for a query. */
function targetOf(request: FastifyRequest<Named>): { readonly name: string; readonly ifMatch?: string } {
  queryOf(request, []);
  const { ifMatch } = preconditionsOf(request, { match: true, create: false });
  return { name: request.params.name, ...(ifMatch !== undefined && { ifMatch }) };
}
