// Begins an operation on a volume, for the routes of a move, a restore and an import.

import type { OperationRequest } from '../../model/volumes/operation-commands.ts';
import type { Call } from '../../server/api/handle.ts';
import type { ResponseSpec } from '../../server/api/spec/route.ts';
import { originOf } from '../../server/api/submit.ts';

export const operationBegun: ResponseSpec = {
  description: 'it has begun; `status.results` of the volume has this id once it has ended',
  content: {
    type: 'application/json',
    schema: { type: 'object', required: ['id'], properties: { id: { type: 'string' } } },
  },
};

/** Returns the id of the operation, which is the same for a repeated Idempotency-Key. Throws a refusal. */
export async function beginOperation({ request, commit }: Call, asked: OperationRequest): Promise<string> {
  const id = originOf(request).operation;
  await commit({ kind: 'volume.begin', id, ...asked });
  return id;
}
