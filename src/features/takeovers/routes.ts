// The route by which machines compare their takeovers, and the one by which a user chooses between rivals.

import { TLSSocket } from 'node:tls';
import { OrionError } from '../../lib/errors.ts';
import { presentedBy } from '../../platform/pki/presented.ts';
import { keyHashOf } from '../../platform/pki/public-key.ts';
import { verdictOf } from '../../platform/pki/tls.ts';
import { sendJson } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { jsonResponse, type Spec, submitting, writing } from '../../server/api/spec/route.ts';
import type { View } from '../../server/state/view.ts';
import type { Sides } from './sides.ts';

export const takeoverSpec = {
  compare: {
    method: 'post',
    path: '/api/takeover/compare',
    access: 'public',
    tag: 'takeovers',
    summary: 'Offer a takeover to a peer, and get the one that it follows',
    description:
      'The peer gives way if a peer of its cluster has signed the offer. In a secure cluster, the caller needs the certificate of a machine, which may be from an earlier CA.',
    body: { schema: 'TakeoverOffer', required: true },
    responses: { 200: jsonResponse('TakeoverReply', 'where this peer is afterwards') },
    errors: ['INVALID', ...writing],
  },
  prevail: {
    method: 'post',
    path: '/api/takeover/prevail',
    access: 'admin',
    tag: 'takeovers',
    summary: 'Keep this side of two rival takeovers',
    responses: { 200: jsonResponse('SignedTakeover', 'the takeover to which the other side gives way') },
    errors: submitting,
  },
} as const satisfies Spec;

export const takeoverRoutes = (sides: Pick<Sides, 'consider' | 'reply' | 'prevail'>): readonly Handler[] => [
  handle(takeoverSpec.compare, async ({ context, request, reply, readBody }) => {
    if (!isMachine(request.raw.socket, context.unredactedView))
      throw new OrionError('FORBIDDEN', 'Only the machines of this cluster compare their takeovers.');
    const { offered } = await readBody();
    if (offered !== undefined) await sides.consider(offered);
    return sendJson(reply, 200, sides.reply());
  }),

  handle(takeoverSpec.prevail, async ({ context, reply, commit }) => {
    await context.controlPlane.readBarrier();
    const signed = sides.prevail();
    await commit({ kind: 'takeover.record', signed });
    return sendJson(reply, 200, signed);
  }),
];

/** Plain text reaches a route only while the cluster is insecure. */
function isMachine(socket: object, view: View): boolean {
  if (!(socket instanceof TLSSocket) || verdictOf(socket)?.kind === 'trusted') return true;
  const leaf = presentedBy(socket)?.leaf;
  return (
    leaf !== undefined && view.security.credentials().some(({ key }) => key === keyHashOf(leaf.publicKey))
  );
}
