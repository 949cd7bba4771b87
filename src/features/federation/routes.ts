// The routes of federation. Their handlers are loaded on first use.

import type { FastifyInstance } from 'fastify';
import type { Clock } from '../../lib/clock.ts';
import { sendJson, sendWritten } from '../../server/api/context.ts';
import { handle, handleKeyless, type Handler, handleUpgrade } from '../../server/api/handle.ts';
import { handleDeletion } from '../../server/api/resources/writing.ts';
import type { GetLinks } from './gateway.ts';
import type { GetSecret } from './joining.ts';
import { federationSpec } from './spec.ts';

export interface FederationParts {
  readonly memberLinks: GetLinks;
  readonly secret: GetSecret;
  readonly clock: Clock;
}

export const federationRoutes = ({ memberLinks, secret, clock }: FederationParts): readonly Handler[] => [
  handleDeletion(federationSpec.deleteCluster, 'cluster.delete'),
  handleDeletion(federationSpec.deleteHub, 'hub.delete'),

  handleKeyless(federationSpec.invite, async (call, origin) => {
    const { invite } = await import('./joining.ts');
    return sendJson(call.reply, 201, await invite(call, origin, secret, clock.wallMs()));
  }),

  handleKeyless(federationSpec.enrol, async (call, origin) => {
    const { enrol } = await import('./joining.ts');
    return sendJson(call.reply, 200, await enrol(call, origin, call.params.name));
  }),

  handleKeyless(federationSpec.join, async (call, origin) => {
    const { join } = await import('./joining.ts');
    return sendWritten(call.reply, await join(call, origin, secret));
  }),

  ...(['get', 'put', 'post', 'delete'] as const).map((method) =>
    handle(
      federationSpec[`${method}AtMember`],
      async (call) => (await import('./gateway.ts')).forwardRequest(call, memberLinks),
      { parsers: leaveBodyUnread },
    ),
  ),

  handleUpgrade(federationSpec.getAtMember, async (request, _socket, head, context) =>
    (await import('./gateway.ts')).forwardUpgrade(context, memberLinks, request, head),
  ),

  // The member's key authenticates it.
  handleUpgrade({ path: '/ws/clusters/{name}', access: 'public' }, async (request, socket, head, context) =>
    (await import('./gateway.ts')).acceptLink(context, memberLinks, [request, socket, head]),
  ),
];

/** Bodies are streamed to the member, which limits and parses them. */
function leaveBodyUnread(scope: FastifyInstance): void {
  scope.removeAllContentTypeParsers();
  scope.addContentTypeParser('*', (_request, _body, done) => done(null));
}
