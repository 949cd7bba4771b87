// Routes for joining machines, listing and renewing certificates, rotating the CA, and locking an insecure cluster.

import { callerOf } from '../callers.ts';
import { sendJson } from '../context.ts';
import { handle, handleKeyless, type Handler } from '../handle.ts';
import { jsonResponse, type Spec, writing } from '../spec/route.ts';
import { sparing } from '../token-connections.ts';

export const securitySpec = {
  status: {
    method: 'get',
    path: '/api/security',
    access: 'readonly',
    linked: true,
    tag: 'security',
    summary: 'Get the security mode and the certificates of the cluster',
    description: 'Served from the local state of this peer.',
    responses: { 200: jsonResponse('SecurityAnswer', 'the CAs, and the certificate of each machine') },
    errors: [],
  },
  invite: {
    method: 'post',
    path: '/api/invites',
    access: 'admin',
    grantsAccess: true,
    tag: 'security',
    summary: 'Create a join token for another machine',
    body: { schema: 'InviteBody', required: false },
    responses: { 201: jsonResponse('InviteAnswer', 'a token, valid once') },
    errors: ['INVALID', 'CONFLICT', ...writing],
  },
  join: {
    method: 'post',
    path: '/api/join',
    access: 'public',
    tag: 'security',
    summary: 'Join the peer and agent of a machine, using the secret of a join token',
    body: { schema: 'JoinBody', required: true },
    responses: { 200: jsonResponse('JoinAnswer', 'their certificates, and what they need to start') },
    errors: ['INVALID', 'CONFLICT', ...writing],
  },
  renew: {
    method: 'post',
    path: '/api/certificates/renew',
    access: 'public',
    tag: 'security',
    summary: 'Renew a certificate for the same key',
    description:
      'Requires TLS with the previous certificate, which may have expired. An agent also gets the certificate of its proxy.',
    body: { schema: 'RenewBody', required: true },
    responses: { 200: jsonResponse('RenewAnswer', 'the certificate, if it needed renewal') },
    errors: ['INVALID', 'CONFLICT', 'REMOVED', ...writing],
  },
  lock: {
    method: 'post',
    path: '/api/security/lock',
    access: 'admin',
    tag: 'security',
    summary: 'Enable TLS and authentication, in two steps',
    description:
      'First peers and agents get certificates, and every port accepts both plain text and TLS. `finish` then disables plain text.',
    body: { schema: 'LockBody', required: true },
    responses: { 200: jsonResponse('SecurityAnswer', 'the progress') },
    errors: ['INVALID', 'CONFLICT', ...writing],
  },
  offer: {
    method: 'post',
    path: '/api/security/offer',
    access: 'public',
    tag: 'security',
    summary: 'Public keys of a peer without credentials',
    description: 'For the peer that locks the cluster.',
    body: { schema: 'OfferBody', required: true },
    responses: { 200: jsonResponse('NewMachine', 'its keys, and the proof that it has them') },
    errors: ['INVALID', 'CONFLICT'],
  },
  rotate: {
    method: 'post',
    path: '/api/security/rotate',
    access: 'admin',
    grantsAccess: true,
    tag: 'security',
    summary: 'Rotate the CA and the keys of the cluster',
    description: 'The previous CA is removed once every machine has a new certificate.',
    body: { schema: 'RotateBody', required: false },
    responses: { 200: jsonResponse('SecurityAnswer', 'the CAs, the new one last') },
    errors: ['INVALID', 'CONFLICT', ...writing],
  },
} as const satisfies Spec;

export const securityRoutes: readonly Handler[] = [
  handle(securitySpec.status, async ({ context, reply }) => sendJson(reply, 200, context.registrar.status())),

  handleKeyless(securitySpec.invite, async ({ context, reply, readBody }, origin) => {
    const { role, witness } = await readBody();
    return sendJson(reply, 201, await context.registrar.invite(role, origin, witness));
  }),

  handleKeyless(securitySpec.join, async ({ context, reply, readBody }, origin) => {
    const body = await readBody();
    return sendJson(reply, 200, await context.registrar.join(body, origin));
  }),

  handleKeyless(securitySpec.renew, async ({ context, request, reply, readBody }, origin) => {
    const { addresses, agent } = await readBody();
    return sendJson(reply, 200, await context.registrar.renew(request.raw.socket, addresses, origin, agent));
  }),

  handleKeyless(securitySpec.rotate, async ({ context, request, reply, view, readBody }, origin) => {
    const asked = await readBody();
    return sparing(request.raw.socket, async () => {
      const response = await context.registrar.rotate(asked, origin);
      const own = view.table('token').get(callerOf(request.raw).name);
      const token = asked.finish && own !== undefined ? await context.access.tokenSigner()?.(own) : undefined;
      return sendJson(reply, 200, { ...response, ...(token !== undefined && { token }) });
    });
  }),

  handleKeyless(securitySpec.lock, async ({ context, reply, readBody }, origin) => {
    await context.locking.lock(await readBody(), origin);
    return sendJson(reply, 200, context.registrar.status());
  }),

  handle(securitySpec.offer, async ({ context, reply, readBody }) => {
    const { nonce } = await readBody();
    return sendJson(reply, 200, context.locking.offer(nonce));
  }),
];
