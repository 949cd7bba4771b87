// Cluster status and health, served from local state; and membership changes, which any peer forwards to the leader.
//
// In the status, fields that only the leader knows are null on other peers. During a change of voters, `quorum` describes the set that
// is closer to losing its majority.

import { present } from '../../../lib/assert.ts';
import { OrionError } from '../../../lib/errors.ts';
import type { Origin } from '../../../model/command.ts';
import { sharedAddressIn, sharedApiOf } from '../../../model/network/shared-address.ts';
import { isWitnessNamed } from '../../../model/scheduling/witness.ts';
import { holdsLastAdminToken } from '../../../model/security/machine-tokens.ts';
import { awayPeersOf } from '../../../model/takeover.ts';
import type { ClusterView, MembersResponse, ReadyResponse } from '../../../protocol/api/api.ts';
import { unchanged } from '../../peer/membership/members.ts';
import type { View } from '../../state/view.ts';
import { accepted, type ApiContext, sendJson } from '../context.ts';
import { handle, handleKeyless, type Handler } from '../handle.ts';
import { bodyTextOf, invalid } from '../request.ts';
import { healthSpec, memberSpec } from '../spec/cluster.ts';
import { noteOperation } from '../submit.ts';
import { sparing } from '../token-connections.ts';

export const clusterRoutes: readonly Handler[] = [
  handle(memberSpec.view, async ({ context, reply, view }) =>
    sendJson(reply, 200, {
      ...context.controlPlane.cluster(),
      ...addressOf(context, view),
      ...formerPeersOf(context),
    }),
  ),

  handle(memberSpec.stats, async ({ context, reply }) =>
    sendJson(reply, 200, await context.controlPlane.stats()),
  ),

  handleKeyless(memberSpec.add, async ({ context, request, reply }, origin) => {
    noteOperation(request, origin);
    const asked = await context.bodies.newMember(bodyTextOf(request));
    return sendJson(reply, 202, await context.controlPlane.changeMembers(asked, origin));
  }),

  handleKeyless(memberSpec.remove, async ({ context, request, reply, params: { id } }, origin) => {
    noteOperation(request, origin);
    await assertAdminRemains(context, id);
    const remove = (): Promise<MembersResponse> =>
      formerPeersOf(context).formerPeers?.includes(id) === true
        ? removeFormerPeer(context, id, origin)
        : context.controlPlane.changeMembers({ kind: 'remove', id }, origin);
    return sendJson(reply, 200, await sparing(request.raw.socket, remove));
  }),

  handleKeyless(memberSpec.promote, async (call, origin) => {
    const { context, request, reply } = call;
    const { id } = call.params;
    noteOperation(request, origin);
    await call.readFields();
    return sendJson(reply, 200, await context.controlPlane.changeMembers({ kind: 'promote', id }, origin));
  }),

  handleKeyless(memberSpec.transfer, async ({ context, reply, view, readFields }, origin) => {
    const to = parseTarget((await readFields()).to);
    if (to !== undefined && isWitnessNamed(view, to))
      throw new OrionError('CONFLICT', `${to} is a witness, and leads only while no other voter can`);
    return sendJson(reply, 200, await context.controlPlane.transferLeadership(to, origin));
  }),

  ...[healthSpec.health, healthSpec.livez].map((route) =>
    handle(route, async ({ reply }) => sendJson(reply, 200, { status: 'ok' })),
  ),

  ...[healthSpec.ready, healthSpec.readyz].map((route) =>
    handle(route, async ({ context, reply }) => {
      const reasons = context.controlPlane.notReady();
      const response: ReadyResponse = { status: reasons.length === 0 ? 'ok' : 'unavailable', reasons };
      return sendJson(reply, reasons.length === 0 ? 200 : 503, response);
    }),
  ),
];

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

function formerPeersOf({ controlPlane, unredactedView }: ApiContext): Pick<ClusterView, 'formerPeers'> {
  const { peers } = controlPlane.cluster();
  const formerPeers = awayPeersOf(unredactedView).flatMap(({ name, isRemoved }) =>
    isRemoved === true || peers.some(({ id }) => id === name) ? [] : name,
  );
  return formerPeers.length === 0 ? {} : { formerPeers };
}

/** The membership stays the same. */
async function removeFormerPeer(
  { controlPlane }: ApiContext,
  peer: string,
  origin: Origin,
): Promise<MembersResponse> {
  const response = unchanged(present(controlPlane.configuration, 'a peer with a takeover has members'));
  accepted((await controlPlane.propose({ kind: 'takeover.remove', peer }, origin)).result);
  return response;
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

function parseTarget(to: unknown): string | undefined {
  if (to === undefined || (typeof to === 'string' && to !== '')) return to;
  throw invalid([{ path: 'to', message: 'must be the id of a peer' }]);
}
