// Begins an operation on a volume, for the routes of a move, a restore and an import.

import type { FastifyRequest } from 'fastify';
import type { OperationRequest } from '../../model/volumes/operation-commands.ts';
import { accepted, type ApiContext } from '../../server/api/context.ts';
import type { ResponseSpec } from '../../server/api/spec/route.ts';
import { originOf, submit } from '../../server/api/submit.ts';

export const operationBegun: ResponseSpec = {
  description: 'it has begun; `status.results` of the volume has this id once it has ended',
  content: {
    type: 'application/json',
    schema: { type: 'object', required: ['id'], properties: { id: { type: 'string' } } },
  },
};

/** Returns the id of the operation, which is the same for a repeated Idempotency-Key. Throws a refusal. */
export async function beginOperation(
  context: ApiContext,
  request: FastifyRequest,
  asked: OperationRequest,
): Promise<string> {
  const id = originOf(request).operation;
  accepted((await submit(context, request, { kind: 'volume.begin', id, ...asked })).result);
  return id;
}
