// Routes for joining machines, listing and renewing certificates, rotating the CA, and locking an insecure cluster.

import { limits } from '../../../lib/limits.ts';
import { callerOf } from '../callers.ts';
import { sendJson } from '../context.ts';
import { handle, handleKeyless, type Handler } from '../handle.ts';
import { allowResponse } from '../serving.ts';
import { securitySpec } from '../spec/security.ts';
import { sparing } from '../token-connections.ts';

export const securityRoutes: readonly Handler[] = [
  handle(securitySpec.status, async ({ context, reply }) => sendJson(reply, 200, context.registrar.status())),

  handleKeyless(securitySpec.invite, async ({ context, reply, readBody }, origin) => {
    const { role } = await readBody();
    return sendJson(reply, 201, await context.registrar.invite(role, origin));
  }),

  handleKeyless(securitySpec.join, async ({ context, request, reply, readBody }, origin) => {
    const body = await readBody();
    allowResponse(request, limits.joinMs);
    return sendJson(reply, 200, await context.registrar.join(body, origin));
  }),

  handleKeyless(securitySpec.renew, async ({ context, request, reply, readBody }, origin) => {
    const { addresses, agent } = await readBody();
    allowResponse(request, limits.joinMs);
    return sendJson(reply, 200, await context.registrar.renew(request.raw.socket, addresses, origin, agent));
  }),

  handleKeyless(securitySpec.rotate, async ({ context, request, reply, view, readBody }, origin) => {
    const asked = await readBody();
    allowResponse(request, limits.rotateMs);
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
