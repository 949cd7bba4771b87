// `/api/session/invitations`: links that log another person's browser in, once (src/model/security/logins.ts).
//
// The code is in the fragment of the link, and then in request bodies, so it reaches no log. The page only checks it, and uses it
// when the person confirms, so a preview that runs the page does not use it up.

import { OrionError } from '../../../lib/errors.ts';
import type { Token } from '../../../model/objects.ts';
import { deviceIdOf, invitationMs, loginsOf } from '../../../model/security/logins.ts';
import { hasEnded, invitationFragment } from '../../../model/security/sessions.ts';
import type { Invitation, InvitationLink } from '../../../protocol/api/tokens.ts';
import { timestamp } from '../../state/timestamp.ts';
import { admitAs, tokenOf } from '../callers.ts';
import { accepted, type ApiContext, sendJson } from '../context.ts';
import { handle, handleKeyless, type Handler } from '../handle.ts';
import { LoginRate } from '../login-rate.ts';
import { requireSigner } from '../resources/tokens.ts';
import { jsonResponse, type Spec, unavailable, writing } from '../spec/route.ts';
import { browserName } from './browser-name.ts';
import type { InvitationSubject, SessionCredentials } from './credentials.ts';
import type { Logins } from './logins.ts';

const common = { method: 'post', tag: 'tokens' } as const;

export const invitationSpec = {
  create: {
    ...common,
    path: '/api/session/invitations',
    access: 'admin',
    grantsAccess: true,
    summary: 'Make a link that logs a browser in as a token, once and within a day',
    description:
      'It creates the token, unless an earlier invitation has, with the same role. An earlier link for the token stops working.',
    body: { schema: 'InvitationBody', required: true },
    responses: { 201: jsonResponse('InvitationLink', 'the link') },
    errors: ['INVALID', 'CONFLICT', ...writing],
  },
  check: {
    ...common,
    path: '/api/session/invitations/check',
    access: 'public',
    summary: 'Read an invitation without using it',
    body: { schema: 'InvitationCodeBody', required: true },
    responses: { 200: jsonResponse('Invitation', 'what it grants') },
    errors: ['INVALID', 'UNAUTHENTICATED', ...unavailable],
  },
  accept: {
    ...common,
    path: '/api/session/invitations/accept',
    access: 'public',
    summary: 'Use an invitation, and start a session',
    body: { schema: 'AcceptInvitationBody', required: true },
    responses: { 200: jsonResponse('SessionAnswer', 'the session') },
    errors: ['INVALID', 'UNAUTHENTICATED', 'CONFLICT', ...writing],
  },
} as const satisfies Spec;

export function invitationRoutes(credentials: SessionCredentials, logins: Logins): readonly Handler[] {
  const rate = new LoginRate();

  /** Throws UNAUTHENTICATED, with the reason. */
  async function open(context: ApiContext, code: string): Promise<readonly [InvitationSubject, Invitation]> {
    const subject = context.access.isLocked() ? credentials.openInvitation(code) : undefined;
    if (subject === undefined) throw refusal('is incomplete, or is not of this cluster');
    await context.controlPlane.readBarrier();
    return [subject, describe(context, subject)];
  }

  return [
    handleKeyless(invitationSpec.create, async ({ context, request, reply, view, readBody }, origin) => {
      const asked = await readBody();
      await requireSigner(context, view);
      const session = logins.newSession(invitationMs);
      const command = { kind: 'invitation.create', ...asked, id: session.id } as const;
      const result = accepted((await context.controlPlane.propose(command, origin)).result);
      if (result.kind !== 'object') throw new Error(`an invitation answered ${result.kind}`);
      const { metadata, spec } = result.object as Token;
      const generation = view.security.cluster?.secrets.at(-1)?.generation ?? 0;
      const author = tokenOf(request.raw)?.uid;
      const subject: InvitationSubject = { name: asked.name, uid: metadata.uid, generation, session, author };
      return sendJson(reply, 201, {
        path: `/${invitationFragment}${credentials.issue('invitation', subject)}`,
        expiresAt: timestamp(Math.min(session.endsMs, expiresMsOf(spec))),
        created: result.created,
      } satisfies InvitationLink);
    }),

    handle(invitationSpec.check, async ({ context, request, reply, readBody }) => {
      rate.take(context, request);
      const [, invitation] = await open(context, (await readBody()).code);
      return sendJson(reply, 200, invitation);
    }),

    handleKeyless(invitationSpec.accept, async ({ context, request, reply, readBody }, origin) => {
      rate.take(context, request);
      const { code, remember = false } = await readBody();
      const [{ author: _author, ...subject }, { name, role }] = await open(context, code);
      const session = logins.newSession();
      const { result } = await context.controlPlane.propose(
        {
          kind: 'invitation.use',
          token: { name, uid: subject.uid },
          invitation: subject.session,
          ...(remember && { device: { session, browser: browserName(request.headers['user-agent']) } }),
        },
        { ...origin, actor: name },
      );
      if (result.kind === 'refused') await open(context, code); // Says what another request has done meanwhile.
      accepted(result);
      admitAs(request.raw, { kind: 'person', name, role }, 'public');
      const login = { ...subject, session, ...(remember && { device: deviceIdOf(session) }) };
      return logins.respond(reply, login, { isNew: true, isNewDevice: remember });
    }),
  ];
}

/** Throws UNAUTHENTICATED unless the invitation can be used. */
function describe({ unredactedView: view, clock }: ApiContext, subject: InvitationSubject): Invitation {
  const { name, uid, session, author } = subject;
  const nowMs = clock.wallMs();
  const token = view.table('token').get(name);
  const isOpen = loginsOf(view, name, nowMs).invitation === session.id;
  if (!isOpen && hasEnded(session, view.security.endedSessions(name))) throw refusal('was used already');
  if (session.endsMs <= nowMs) throw refusal('has expired');
  if (token?.metadata.uid !== uid || token.spec.role === 'model') throw refusal('was revoked');
  if (expiresMsOf(token.spec) <= nowMs) throw refusal('has expired');
  if (!isOpen) throw refusal('was revoked, by a newer one or by a restore of the cluster');
  if (
    author !== undefined &&
    ![...view.table('token').values()].some(({ metadata }) => metadata.uid === author)
  )
    throw refusal('was revoked with the token that made it');
  return { name, role: token.spec.role };
}

const expiresMsOf = ({ expiresAt }: Token['spec']): number =>
  expiresAt === undefined ? Infinity : Date.parse(expiresAt);

const refusal = (why: string): OrionError =>
  new OrionError('UNAUTHENTICATED', `This invitation ${why}. Ask an admin for a new link.`);
