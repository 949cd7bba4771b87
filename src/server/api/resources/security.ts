// Routes for joining machines, listing and renewing certificates, and rotating the CA.

import type { FastifyInstance } from 'fastify';
import { limits } from '../../../lib/limits.ts';
import type { Origin } from '../../../model/command.ts';
import { parseFields } from '../../../model/documents/parse-fields.ts';
import type { MachineRole, SealedSecret } from '../../../model/security/security.ts';
import {
  type AgentRenewalBody,
  inviteBodySchema,
  type InviteResponse,
  type JoinBody,
  joinBodySchema,
  type JoinResponse,
  renewBodySchema,
  type RenewResponse,
  rotateBodySchema,
  type SecurityResponse,
} from '../../../protocol/api/machines.ts';
import { callerOf } from '../callers.ts';
import { type ApiContext, sendJson } from '../context.ts';
import { bodyTextOf, optionalBodyOf, queryOf } from '../request.ts';
import { allowResponse } from '../serving.ts';
import { keylessOrigin } from '../submit.ts';
import { sparing } from '../token-connections.ts';

/** Admits machines (security/registrar.ts). */
export interface Registrar {
  status(): SecurityResponse;
  invite(role: MachineRole, origin: Origin): Promise<InviteResponse>;
  join(body: JoinBody, origin: Origin): Promise<JoinResponse>;
  /** For the machine at the other end of `socket`. */
  renew(
    socket: object,
    addresses: readonly string[],
    origin: Origin,
    agent?: AgentRenewalBody,
  ): Promise<RenewResponse>;
  /** For the state. Throws CONFLICT unless the cluster is locked. */
  sealSecret(name: string, secret: Uint8Array): SealedSecret;
  rotate(options: { readonly finish: boolean }, origin: Origin): Promise<SecurityResponse>;
}

export function securityRoutes(
  app: FastifyInstance,
  { registrar, bodies, viewOf, access }: ApiContext,
): void {
  app.get('/api/security', async (request, reply) => {
    queryOf(request, []);
    return sendJson(reply, 200, registrar.status());
  });

  app.post('/api/invites', async (request, reply) => {
    const origin = keylessOrigin(request);
    queryOf(request, []);
    const fields = await bodies.fields(optionalBodyOf(request), { required: [], optional: ['role'] });
    const { role } = parseFields(inviteBodySchema, fields);
    return sendJson(reply, 201, await registrar.invite(role, origin));
  });

  app.post('/api/join', async (request, reply) => {
    const origin = keylessOrigin(request);
    queryOf(request, []);
    const names = { required: ['secret', 'machines'], optional: [] };
    const body = parseFields(joinBodySchema, await bodies.fields(bodyTextOf(request), names));
    allowResponse(request, limits.joinMs);
    return sendJson(reply, 200, await registrar.join(body, origin));
  });

  app.post('/api/certificates/renew', async (request, reply) => {
    const origin = keylessOrigin(request);
    queryOf(request, []);
    const fields = await bodies.fields(bodyTextOf(request), { required: ['addresses'], optional: ['agent'] });
    const { addresses, agent } = parseFields(renewBodySchema, fields);
    allowResponse(request, limits.joinMs);
    return sendJson(reply, 200, await registrar.renew(request.raw.socket, addresses, origin, agent));
  });

  app.post('/api/security/rotate', async (request, reply) => {
    const origin = keylessOrigin(request);
    queryOf(request, []);
    const fields = await bodies.fields(optionalBodyOf(request), { required: [], optional: ['finish'] });
    const asked = parseFields(rotateBodySchema, fields);
    allowResponse(request, limits.rotateMs);
    return sparing(request.raw.socket, async () => {
      const response = await registrar.rotate(asked, origin);
      const own = viewOf(request.raw).table('token').get(callerOf(request.raw).name);
      const token = asked.finish && own !== undefined ? await access.tokenSigner()?.(own) : undefined;
      return sendJson(reply, 200, { ...response, ...(token !== undefined && { token }) });
    });
  });
}
