// `POST /api/volumes/NAME/move`, and what the routes of restore and import share with it.

import type { FastifyInstance, FastifyRequest } from 'fastify';
import { parseFields } from '../../model/documents/parse-fields.ts';
import { moveBodySchema, type OperationRequest } from '../../model/volumes/operation-commands.ts';
import { accepted, type ApiContext, sendJson } from '../../server/api/context.ts';
import { bodyTextOf, queryOf } from '../../server/api/request.ts';
import { idempotencyKey, type ResponseSpec, type Route, submitting } from '../../server/api/spec/route.ts';
import { originOf, submit } from '../../server/api/submit.ts';

export const operationBegun: ResponseSpec = {
  description: 'it has begun; `status.results` of the volume has this id once it has ended',
  content: {
    type: 'application/json',
    schema: { type: 'object', required: ['id'], properties: { id: { type: 'string' } } },
  },
};

export const moveSpec: Route = {
  method: 'post',
  path: '/api/volumes/{name}/move',
  access: 'developer',
  tag: 'volumes',
  summary: 'Move a volume and its users to another node',
  description:
    'Copies the data while its users run, stops them, copies the rest, and starts them on the new node. Volumes that a service or an app ties to it move too. After a failure they run where they were.',
  headers: [idempotencyKey],
  body: { schema: 'MoveVolumeBody', required: true },
  responses: { 202: operationBegun },
  errors: ['NOT_FOUND', 'INVALID', ...submitting],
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

export function moveRoute(app: FastifyInstance, context: ApiContext): void {
  app.post<{ Params: { name: string } }>('/api/volumes/:name/move', async (request, reply) => {
    queryOf(request, []);
    const fields = await context.bodies.fields(bodyTextOf(request), { required: ['to'], optional: [] });
    const { to } = parseFields(moveBodySchema, fields);
    const id = await beginOperation(context, request, { operation: 'move', name: request.params.name, to });
    return sendJson(reply, 202, { id });
  });
}
