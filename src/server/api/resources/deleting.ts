// `DELETE /api/COLLECTION/:name`, the same for every kind that users delete.

import type { FastifyInstance } from 'fastify';
import { type ObjectKind, collectionOf } from '../../../model/kinds.ts';
import { type ApiContext, accepted } from '../context.ts';
import { preconditionsOf, queryOf } from '../request.ts';
import { submit } from '../submit.ts';

const commands = {
  Service: 'service.delete',
  Job: 'job.delete',
  Node: 'node.delete',
  Route: 'route.delete',
  Setting: 'setting.delete',
  Secret: 'secret.delete',
  Certificate: 'certificate.delete',
  Token: 'token.delete',
  Plugin: 'plugin.delete',
} as const satisfies Partial<Record<ObjectKind, string>>;

export function deleteRoutes(app: FastifyInstance, context: ApiContext): void {
  for (const kind of Object.keys(commands) as readonly (keyof typeof commands)[]) {
    app.delete<{ Params: { name: string } }>(`/api/${collectionOf(kind)}/:name`, async (request, reply) => {
      queryOf(request, []);
      const { name } = request.params;
      const preconditions = preconditionsOf(request, { match: true, create: false });
      accepted((await submit(context, request, { kind: commands[kind], name, ...preconditions })).result);
      return reply.code(204).send();
    });
  }
}
