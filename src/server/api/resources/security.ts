// Routes for joining machines, listing and renewing certificates, rotating the CA, and locking an insecure cluster.

import { limits } from '../../../lib/limits.ts';
import { callerOf } from '../callers.ts';
import { sendJson } from '../context.ts';
import { handle, type Handler } from '../handle.ts';
import { queryOf } from '../request.ts';
import { allowResponse } from '../serving.ts';
import { securitySpec } from '../spec/security.ts';
import { keylessOrigin } from '../submit.ts';
import { sparing } from '../token-connections.ts';

export const securityRoutes: readonly Handler[] = [
  handle(securitySpec.status, async ({ context, request, reply }) => {
    queryOf(request, []);
    return sendJson(reply, 200, context.registrar.status());
  }),

  handle(securitySpec.invite, async ({ context, request, reply, readBody }) => {
    const origin = keylessOrigin(request);
    queryOf(request, []);
    const { role } = await readBody();
    return sendJson(reply, 201, await context.registrar.invite(role, origin));
  }),

  handle(securitySpec.join, async ({ context, request, reply, readBody }) => {
    const origin = keylessOrigin(request);
    queryOf(request, []);
    const body = await readBody();
    allowResponse(request, limits.joinMs);
    return sendJson(reply, 200, await context.registrar.join(body, origin));
  }),

  handle(securitySpec.renew, async ({ context, request, reply, readBody }) => {
    const origin = keylessOrigin(request);
    queryOf(request, []);
    const { addresses, agent } = await readBody();
    allowResponse(request, limits.joinMs);
    return sendJson(reply, 200, await context.registrar.renew(request.raw.socket, addresses, origin, agent));
  }),

  handle(securitySpec.rotate, async ({ context, request, reply, readBody }) => {
    const origin = keylessOrigin(request);
    queryOf(request, []);
    const asked = await readBody();
    allowResponse(request, limits.rotateMs);
    return sparing(request.raw.socket, async () => {
      const response = await context.registrar.rotate(asked, origin);
      const own = context.viewOf(request.raw).table('token').get(callerOf(request.raw).name);
      const token = asked.finish && own !== undefined ? await context.access.tokenSigner()?.(own) : undefined;
      return sendJson(reply, 200, { ...response, ...(token !== undefined && { token }) });
    });
  }),

  handle(securitySpec.lock, async ({ context, request, reply, readBody }) => {
    const origin = keylessOrigin(request);
    queryOf(request, []);
    await context.locking.lock(await readBody(), origin);
    return sendJson(reply, 200, context.registrar.status());
  }),

  handle(securitySpec.offer, async ({ context, request, reply, readBody }) => {
    queryOf(request, []);
    const { nonce } = await readBody();
    return sendJson(reply, 200, context.locking.offer(nonce));
  }),
];
