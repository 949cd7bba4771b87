// Cluster status and health, served from local state; and membership changes, which any peer forwards to the leader.

import type { FastifyInstance, FastifyRequest } from 'fastify';
import { OrionError } from '../../../lib/errors.ts';
import { sharedAddressIn, sharedApiOf } from '../../../model/network/shared-address.ts';
import { holdsLastAdminToken } from '../../../model/security/machine-tokens.ts';
import type { ClusterView, MembersResponse, ReadyResponse } from '../../../protocol/api/api.ts';
import type { View } from '../../state/view.ts';
import type { Bodies } from '../bodies.ts';
import { type ApiContext, sendJson } from '../context.ts';
import { bodyTextOf, invalid, optionalBodyOf, queryOf } from '../request.ts';
import { keylessOrigin, memberOrigin } from '../submit.ts';
import { sparing } from '../token-connections.ts';

export function clusterRoutes(app: FastifyInstance, context: ApiContext): void {
  const { controlPlane } = context;

  app.get('/api/cluster', async (request, reply) => {
    queryOf(request, []);
    return sendJson(reply, 200, {
      ...controlPlane.cluster(),
      ...addressOf(context, context.viewOf(request.raw)),
    });
  });

  app.get('/api/cluster/stats', async (request, reply) => {
    queryOf(request, []);
    return sendJson(reply, 200, await controlPlane.stats());
  });

  app.post('/api/cluster/peers', async (request, reply) => {
    const origin = memberOrigin(request);
    queryOf(request, []);
    const asked = await context.bodies.newMember(bodyTextOf(request));
    return sendJson(reply, 202, await controlPlane.changeMembers(asked, origin));
  });

  app.delete<{ Params: { id: string } }>('/api/cluster/peers/:id', async (request, reply) => {
    const origin = memberOrigin(request);
    queryOf(request, []);
    const { id } = request.params;
    await assertAdminRemains(context, id);
    const remove = (): Promise<MembersResponse> => controlPlane.changeMembers({ kind: 'remove', id }, origin);
    return sendJson(reply, 200, await sparing(request.raw.socket, remove));
  });

  app.post<{ Params: { id: string } }>('/api/cluster/peers/:id/promote', async (request, reply) => {
    const origin = memberOrigin(request);
    queryOf(request, []);
    const { id } = request.params;
    await context.bodies.fields(optionalBodyOf(request), { required: [], optional: [] });
    return sendJson(reply, 200, await controlPlane.changeMembers({ kind: 'promote', id }, origin));
  });

  app.post('/api/cluster/transfer', async (request, reply) => {
    const origin = keylessOrigin(request);
    queryOf(request, []);
    const to = await targetOf(request, context.bodies);
    return sendJson(reply, 200, await controlPlane.transferLeadership(to, origin));
  });

  for (const path of ['/health', '/livez']) {
    app.get(path, async (_request, reply) => sendJson(reply, 200, { status: 'ok' }));
  }

  for (const path of ['/ready', '/readyz']) {
    app.get(path, async (_request, reply) => {
      const reasons = controlPlane.notReady();
      const response: ReadyResponse = { status: reasons.length === 0 ? 'ok' : 'unavailable', reasons };
      return sendJson(reply, reasons.length === 0 ? 200 : 503, response);
    });
  }
}

function addressOf({ controlPlane }: ApiContext, view: View): Pick<ClusterView, 'address'> {
  const shared = sharedAddressIn(view);
  const api = sharedApiOf({ view, peerApis: () => controlPlane.peerApis() });
  if (shared === undefined || api === undefined) return {};
  const { address } = shared.spec;
  const { state, holder = null, standby } = shared.status;
  return {
    address: { address, holder: state === 'active' ? holder : null, standby, api },
  };
}

/** Throws CONFLICT if removing the peer `id` would revoke the last admin token. */
async function assertAdminRemains({ controlPlane, unredactedView }: ApiContext, id: string): Promise<void> {
  const isLast = (): boolean => holdsLastAdminToken(unredactedView.table('token').values(), id, Date.now());
  if (!isLast()) return;
  await controlPlane.readBarrier(); // Another token may be just a moment old.
  if (!isLast()) return;
  throw new OrionError(
    'CONFLICT',
    `Removing ${id} would revoke the last admin token. Create another one with \`orion token create --role admin\`, keep it, and try again.`,
  );
}

/** `to` of a transfer; undefined for a request without a body. */
async function targetOf(request: FastifyRequest, bodies: Bodies): Promise<string | undefined> {
  const { to } = await bodies.fields(optionalBodyOf(request), { required: [], optional: ['to'] });
  if (to === undefined || (typeof to === 'string' && to !== '')) return to;
  throw invalid([{ path: 'to', message: 'must be the id of a peer' }]);
}
