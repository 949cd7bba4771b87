// The entry points on every peer of a hub: the links of members, and requests for `/clusters/NAME/api/`.
// The leader holds all links, so a follower relays both to it, at most once.

import type { FastifyReply } from 'fastify';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { WebSocketServer } from 'ws';
import { addressOfUrl } from '../../lib/address.ts';
import { present } from '../../lib/assert.ts';
import { OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { roles } from '../../model/security/roles.ts';
import { connectSecurely } from '../../platform/pki/dialling.ts';
import { callerHeaders, callerOf } from '../../server/api/callers.ts';
import type { ApiContext } from '../../server/api/context.ts';
import type { Call } from '../../server/api/handle.ts';
import { forwardedHeader } from '../../server/api/pass-on.ts';
import type { Upgrade } from '../../server/api/upgrades.ts';
import { hashOf } from './invitation.ts';
import { federationLimits } from './limits.ts';
import { keyHeader, socketOptions } from './link.ts';
import type { MemberLinks } from './member-links.ts';
import { assertTarget } from './policy.ts';
import { relayRequest, relayUpgrade, type Upstream } from './relay.ts';

const linkServer = new WebSocketServer({ ...socketOptions, noServer: true, clientTracking: false });

/** Throws NO_LEADER unless this peer leads. */
export type GetLinks = () => Promise<Pick<MemberLinks, 'attach' | 'openStream'>>;

export async function forwardRequest(
  { context, request, reply }: Call,
  memberLinks: GetLinks,
): Promise<FastifyReply> {
  await relayRequest(await towardsMember(context, memberLinks, request.raw), context.clients, request, reply);
  return reply;
}

export async function forwardUpgrade(
  context: ApiContext,
  memberLinks: GetLinks,
  request: IncomingMessage,
  head: Buffer,
): Promise<void> {
  await relayUpgrade(await towardsMember(context, memberLinks, request), context.clients, request, head);
}

export async function acceptLink(
  context: ApiContext,
  memberLinks: GetLinks,
  [request, socket, head]: Parameters<Upgrade>,
): Promise<void> {
  const { controlPlane, clients } = context;
  const key = String(request.headers[keyHeader]);
  await controlPlane.readBarrier();
  const cluster = context
    .viewOf(request)
    .table('cluster')
    .get(request.url?.split('/').at(-1) ?? '');
  if (cluster?.status.keyHash !== hashOf(key))
    throw new OrionError('FORBIDDEN', 'The hub has removed this member. Run `orion federation leave`.');
  if (controlPlane.leaderApi() !== undefined)
    return relayUpgrade(await towardsLeader(context, request, { [keyHeader]: key }), clients, request, head);
  const links = await memberLinks();
  clients.openStream({ socket: request.socket, response: socket, onStop: () => socket.destroy() });
  linkServer.handleUpgrade(request, socket, head, (link) => links.attach(cluster, link));
}

async function towardsMember(
  context: ApiContext,
  memberLinks: GetLinks,
  request: IncomingMessage,
): Promise<Upstream> {
  const { controlPlane } = context;
  const [, name = '', path = ''] = /^\/clusters\/([^/]+)(.*)$/.exec(request.url ?? '') ?? [];
  if (context.viewOf(request).table('cluster').get(name) === undefined) await controlPlane.readBarrier();
  const cluster = context.viewOf(request).table('cluster').get(name);
  if (cluster === undefined)
    throw new OrionError('NOT_FOUND', `This hub has no member "${name}". \`orion get clusters\` lists them.`);
  assertTarget(context.routeTable, request.method ?? '', path);
  if (controlPlane.leaderApi() !== undefined) return towardsLeader(context, request, callerHeaders(request));
  const caller = callerOf(request);
  const role = present(
    roles.find((one) => one === caller.role),
    'the route admits only users',
  );
  const links = await memberLinks();
  return { connection: links.openStream(cluster, { name: caller.name, role }), path, headers: {} };
}

/** Resolves once the connection is verified, so that NO_LEADER means that nothing was sent. */
async function towardsLeader(
  { controlPlane, securityToPeers }: ApiContext,
  request: IncomingMessage,
  headers: Upstream['headers'],
): Promise<Upstream> {
  const leader = controlPlane.leaderApi();
  const security = securityToPeers();
  if (leader === undefined || security === undefined || request.headers[forwardedHeader] !== undefined)
    throw new OrionError('NO_LEADER', 'The hub has no leader; retry.');
  const connection = connectSecurely(security, addressOfUrl(leader)).setNoDelay();
  // A leader that loses power closes no connections.
  const check = setInterval(() => {
    if (controlPlane.leaderApi() !== leader) connection.destroy();
  }, federationLimits.leaderCheckMs);
  connection.on('error', () => {}).once('close', () => clearInterval(check));
  await once(connection, 'secureConnect', { signal: AbortSignal.timeout(limits.requestMs) }).catch(() =>
    connection.destroy(),
  );
  if (connection.destroyed)
    throw new OrionError('NO_LEADER', 'The leader of the hub did not respond; retry.');
  return { connection, path: request.url ?? '', headers: { ...headers, [forwardedHeader]: '1' } };
}
