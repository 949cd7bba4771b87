// `POST /api/volumes/NAME/verify`.

import type { FastifyInstance } from 'fastify';
import { accepted, type ApiContext, sendJson } from '../../server/api/context.ts';
import { optionalBodyOf, queryOf } from '../../server/api/request.ts';
import { idempotencyKey, type Route, submitting } from '../../server/api/spec/route.ts';
import { originOf, submit } from '../../server/api/submit.ts';
import { operationBegun } from './operation-routes.ts';

export const verifySpec: Route = {
  method: 'post',
  path: '/api/volumes/{name}/verify',
  access: 'developer',
  tag: 'volumes',
  summary: 'Read the files of a volume and of each copy, and compare them with their checksums',
  description:
    'Its services keep running. The result has an error that names the damaged files, if there are any. Damaged copies are repaired. Volumes that a service or an app ties to it are verified too.',
  headers: [idempotencyKey],
  responses: { 202: operationBegun },
  errors: ['NOT_FOUND', 'INVALID', ...submitting],
};

export function verifyRoute(app: FastifyInstance, context: ApiContext): void {
  app.post<{ Params: { name: string } }>('/api/volumes/:name/verify', async (request, reply) => {
    queryOf(request, []);
    await context.bodies.fields(optionalBodyOf(request), { required: [], optional: [] });
    const { name } = request.params;
    const id = originOf(request).operation;
    accepted((await submit(context, request, { kind: 'volume.verify', name, id })).result);
    return sendJson(reply, 202, { id });
  });
}
