// Routes that lock an insecure cluster (security/locking.ts).

import type { FastifyInstance } from 'fastify';
import type { Origin } from '../../../model/command.ts';
import { parseFields } from '../../../model/documents/parse-fields.ts';
import {
  type LockBody,
  lockBodySchema,
  type NewMachine,
  offerBodySchema,
} from '../../../protocol/api/machines.ts';
import { type ApiContext, sendJson } from '../context.ts';
import { bodyTextOf, queryOf } from '../request.ts';
import { keylessOrigin } from '../submit.ts';

export interface Locking {
  lock(body: LockBody, origin: Origin): Promise<void>;
  /** Public keys of this peer. */
  offer(nonce: string): NewMachine;
}

export function lockingRoutes(app: FastifyInstance, { registrar, locking, bodies }: ApiContext): void {
  app.post('/api/security/lock', async (request, reply) => {
    const origin = keylessOrigin(request);
    queryOf(request, []);
    const names = { required: [], optional: ['recoveryKey', 'finish', 'force'] };
    const fields = await bodies.fields(bodyTextOf(request), names);
    await locking.lock(parseFields(lockBodySchema, fields), origin);
    return sendJson(reply, 200, registrar.status());
  });

  app.post('/api/security/offer', async (request, reply) => {
    queryOf(request, []);
    const fields = await bodies.fields(bodyTextOf(request), { required: ['nonce'], optional: [] });
    return sendJson(reply, 200, locking.offer(parseFields(offerBodySchema, fields).nonce));
  });
}
