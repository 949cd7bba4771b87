// `/api/session/devices`: remembers, lists and revokes devices (src/model/security/logins.ts).

import type { FastifyRequest } from 'fastify';
import { OrionError } from '../../../lib/errors.ts';
import { renderReason } from '../../../model/refusals/reason.ts';
import { deviceIdOf, loginsOf } from '../../../model/security/logins.ts';
import type { RememberedDevice } from '../../../protocol/api/tokens.ts';
import { timestamp } from '../../state/timestamp.ts';
import { callerOf, tokenOf } from '../callers.ts';
import { accepted, type ApiContext, sendJson } from '../context.ts';
import { handle, handleKeyless, type Handler } from '../handle.ts';
import { consistency, fresh, jsonResponse, nothing, type Spec, unavailable, writing } from '../spec/route.ts';
import { ownDeviceOf, sparing } from '../token-connections.ts';
import { browserName } from './browser-name.ts';
import type { Logins } from './logins.ts';

const common = { access: 'readonly', tag: 'tokens', path: '/api/session/devices' } as const;

export const deviceSpec = {
  list: {
    ...common,
    method: 'get',
    summary: 'List remembered devices, and phones that a QR code has logged in',
    description: 'An admin gets all of them, and other callers those of their own token.',
    query: [consistency],
    responses: { 200: fresh(jsonResponse('DeviceList', 'the devices')) },
    errors: unavailable,
  },
  add: {
    ...common,
    method: 'post',
    grantsAccess: true,
    summary: 'Remember the browser of the caller',
    description: 'The response sets a second cookie, with which `POST /api/session` starts later sessions.',
    responses: { 200: jsonResponse('SessionAnswer', 'the session, which now ends with the device') },
    errors: ['CONFLICT', ...writing],
  },
  revoke: {
    ...common,
    method: 'delete',
    path: '/api/session/devices/{name}',
    summary: 'Revoke a device, by its id',
    responses: { 204: nothing('no connected peer accepts the device or its sessions any more') },
    errors: ['NOT_FOUND', ...writing],
  },
} as const satisfies Spec;

export const deviceRoutes = (logins: Logins): readonly Handler[] => [
  handle(deviceSpec.list, async ({ context, request, reply, readView }) => {
    await readView();
    return sendJson(reply, 200, { items: visibleDevices(context, request) });
  }),

  handleKeyless(deviceSpec.add, async ({ context, request, reply }, origin) => {
    const token = tokenOf(request.raw);
    if (token === undefined) throw new OrionError('CONFLICT', 'Only a login with a token can be remembered.');
    const { name, uid, session = logins.newSession() } = token;
    // The sessions of a device add no second one, which would survive its revocation.
    if (token.device !== undefined) return logins.respond(reply, { ...token, session });
    const device = { session, browser: browserName(request.headers['user-agent']) };
    const command = { kind: 'device.add', token: { name, uid }, device } as const;
    accepted((await context.controlPlane.propose(command, origin)).result);
    return logins.respond(reply, { ...token, session, device: deviceIdOf(session) }, { isNewDevice: true });
  }),

  handleKeyless(deviceSpec.revoke, async ({ context, request, reply, params: { name: id } }, origin) => {
    await context.controlPlane.readBarrier();
    const token = visibleDevices(context, request).find((one) => one.id === id)?.token;
    if (token === undefined) throw new OrionError('NOT_FOUND', renderReason(['no-device', id]));
    const revoke = () => context.controlPlane.propose({ kind: 'device.revoke', token, id }, origin);
    accepted((await sparing(request.raw.socket, revoke)).result);
    return reply.code(204).send();
  }),
];

/** By token, and then the most recently used first. */
function visibleDevices(
  { unredactedView: view, clock }: ApiContext,
  { raw }: FastifyRequest,
): readonly RememberedDevice[] {
  const nowMs = clock.wallMs();
  const own = tokenOf(raw);
  const isValid = (name: string): boolean => {
    const expiresAt = view.table('token').get(name)?.spec.expiresAt;
    return expiresAt === undefined || Date.parse(expiresAt) > nowMs;
  };
  return view.security
    .namesWithLogins()
    .filter((name) => (callerOf(raw).role === 'admin' || name === own?.name) && isValid(name))
    .flatMap((token) =>
      loginsOf(view, token, nowMs)
        .devices.toReversed()
        .map(({ id, browser, createdMs, usedMs, session, parent }) => ({
          id,
          token,
          browser,
          createdAt: timestamp(createdMs),
          usedAt: timestamp(usedMs),
          endsAt: parent && timestamp(Math.min(session.endsMs, parent.endsMs)),
          isCurrent: own !== undefined && id === ownDeviceOf(own),
        })),
    );
}
