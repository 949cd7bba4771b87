// `/api/session`: login, renewal, logout, and login links.

import type { FastifyRequest } from 'fastify';
import { OrionError } from '../../../lib/errors.ts';
import type { CommandBody } from '../../../model/command.ts';
import { parseFields } from '../../../model/documents/parse-fields.ts';
import { loginFragment, type Session } from '../../../model/security/sessions.ts';
import { downloadLinkSchema } from '../../../model/volumes/files-schema.ts';
import type { LoginLink } from '../../../protocol/api/tokens.ts';
import { callerOf, invalidSession, tokenOf } from '../callers.ts';
import { accepted, type ApiContext, sendJson } from '../context.ts';
import { handle, type Handler } from '../handle.ts';
import { apiLimits } from '../limits.ts';
import { jsonResponse, nothing, type Spec, writing } from '../spec/route.ts';
import { keylessOrigin } from '../submit.ts';
import { isLimited, sparing } from '../token-connections.ts';
import { browserName } from './browser-name.ts';
import type { SessionCredentials, SessionSubject } from './credentials.ts';
import type { Logins } from './logins.ts';

const common = { access: 'readonly', tag: 'tokens' } as const;

export const sessionSpec = {
  start: {
    ...common,
    method: 'post',
    path: '/api/session',
    summary: 'Start or renew a session of the dashboard',
    description:
      'A token, `Authorization: Link CODE` or the cookie of a remembered device starts a session; its cookie or ticket renews it. The response sets the cookie. ' +
      'A cookie that was requested with the header `Orion-Cookie-Key` is valid only with the same value.',
    responses: { 200: jsonResponse('SessionAnswer', 'the session') },
    errors: writing,
  },
  end: {
    ...common,
    method: 'delete',
    path: '/api/session',
    summary: 'Log out, and forget the device',
    responses: { 204: nothing('no connected peer accepts the session any more') },
    errors: writing,
  },
  createLink: {
    ...common,
    method: 'post',
    path: '/api/session/links',
    summary: 'Make a single-use login link for the token of the caller',
    description:
      'The link of a session starts one that ends with it, and that cannot make links. It cancels the earlier such link of the token.',
    responses: { 200: jsonResponse('LoginLink', 'the link') },
    errors: writing,
  },
  grantDownload: {
    ...common,
    access: 'developer',
    method: 'post',
    path: '/api/session/downloads',
    summary: 'Make a link that downloads one file of a volume as the caller',
    description: 'Each peer accepts it for a minute, without other credentials.',
    body: { schema: 'DownloadLinkBody', required: true },
    responses: { 200: jsonResponse('DownloadLink', 'the link') },
    errors: ['INVALID'],
  },
} as const satisfies Spec;

export function sessionRoutes(credentials: SessionCredentials, logins: Logins): readonly Handler[] {
  return [
    handle(sessionSpec.start, async ({ context, request, reply }) => {
      const { name, role } = callerOf(request.raw);
      const token = tokenOf(request.raw);
      if (token === undefined) return sendJson(reply, 200, { name, role });
      const isLink = credentials.find(request.raw)?.form === 'link';
      if (token.session !== undefined && !isLink)
        return logins.respond(reply, { ...token, session: token.session });
      const login = { ...token, session: logins.newSession() };
      if (token.session !== undefined && !(await useLink(context, request, token.session, login)))
        throw invalidSession('link');
      return logins.respond(reply, login, { isNew: true });
    }),

    handle(sessionSpec.end, async ({ context, request, reply }) => {
      const token = tokenOf(request.raw);
      if (token?.session === undefined) return reply.code(204).send();
      const { name, session } = token;
      // The browser drops the cookies even if the cluster has no quorum to record the end.
      const cookies = (['cookie', 'device'] as const).map((form) =>
        credentials.cookie(request.raw, form, undefined),
      );
      reply.headers({ 'set-cookie': cookies, connection: 'close' });
      const own = token.device === undefined || isLimited(token) ? logins.rememberedAs(request.raw) : token;
      await sparing(request.raw.socket, async () => {
        if (own?.device !== undefined) await forgetDevice(context, request, own.name, own.device);
        await proposeOnce(context, request, { kind: 'session.end', token: name, session });
      });
      return reply.code(204).send();
    }),

    handle(sessionSpec.createLink, async ({ context, request, reply }) => {
      const token = tokenOf(request.raw);
      if (token === undefined) return sendJson(reply, 200, { path: '/' } satisfies LoginLink);
      const { session: parent } = token;
      if (token.parent !== undefined) {
        throw new OrionError(
          'FORBIDDEN',
          'Another session logged this one in. Make the link there, or with `orion ui`.',
        );
      }
      const session = logins.newSession(apiLimits.loginLinkMs);
      if (parent !== undefined && context.unredactedView.level >= 6) {
        const offer = {
          kind: 'phone.offer',
          token: { name: token.name, uid: token.uid },
          link: session,
        } as const;
        if (!(await proposeOnce(context, request, offer))) throw invalidSession('ticket');
      }
      const code = credentials.issue('link', { ...token, ...(parent && { parent }), session });
      const link: LoginLink = { path: `/${loginFragment}${code}`, ttlSeconds: apiLimits.loginLinkMs / 1_000 };
      return sendJson(reply, 200, link);
    }),

    handle(sessionSpec.grantDownload, async ({ request, reply, readBody }) => {
      const { pathname, search } = new URL((await readBody()).path, 'https://peer'); // As a browser will send it.
      const { path } = parseFields(downloadLinkSchema, { path: pathname + search });
      const token = tokenOf(request.raw);
      const grant = token === undefined ? '' : `&grant=${credentials.issue('grant', token, path)}`;
      return sendJson(reply, 200, { path: path + grant });
    }),
  ];
}

/** Uses `link` up for `login`. False if it was used or replaced. */
function useLink(
  context: ApiContext,
  request: FastifyRequest,
  link: Session,
  login: SessionSubject,
): Promise<boolean> {
  const { name, uid, session, parent, device: parentDevice } = login;
  if (parent === undefined || context.unredactedView.level < 6)
    return proposeOnce(context, request, { kind: 'session.end', token: name, session: link });
  const phone = { session, parent, parentDevice, browser: browserName(request.headers['user-agent']) };
  return proposeOnce(context, request, { kind: 'phone.add', token: { name, uid }, link: link.id, phone });
}

/** False if another request has ended its session first. It takes no Idempotency-Key, which would let a link succeed twice. */
async function proposeOnce(
  { controlPlane }: ApiContext,
  request: FastifyRequest,
  command: CommandBody,
): Promise<boolean> {
  const { result } = await controlPlane.propose(command, keylessOrigin(request));
  if (result.kind === 'refused' && result.code === 'CONFLICT') return false;
  accepted(result);
  return true;
}

async function forgetDevice(
  { controlPlane }: ApiContext,
  request: FastifyRequest,
  token: string,
  id: string,
): Promise<void> {
  const { result } = await controlPlane.propose({ kind: 'device.revoke', token, id }, keylessOrigin(request));
  if (result.kind !== 'refused' || result.code !== 'NOT_FOUND') accepted(result);
}
