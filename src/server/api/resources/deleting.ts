// `DELETE /api/COLLECTION/:name`, the same for every kind that users delete.

import type { FastifyInstance } from 'fastify';
import type { CommandBody } from '../../../model/command.ts';
import { collectionOf, type ObjectKind } from '../../../model/kinds.ts';
import { accepted, type ApiContext } from '../context.ts';
import { flag, preconditionsOf, queryOf } from '../request.ts';
import { submit } from '../submit.ts';

const commands = {
  Service: 'service.delete',
  Job: 'job.delete',
  Node: 'node.delete',
  Route: 'route.delete',
  Setting: 'setting.delete',
  Secret: 'secret.delete',
  Token: 'token.delete',
} as const satisfies Partial<Record<ObjectKind, string>>;

export function deleteRoutes(app: FastifyInstance, context: ApiContext): void {
  for (const kind of Object.keys(commands) as readonly (keyof typeof commands)[])
    deleteRoute(app, context, kind, commands[kind]);
}

export function deleteRoute(
  app: FastifyInstance,
  context: ApiContext,
  kind: ObjectKind,
  command: Extract<CommandBody['kind'], `${string}.delete`>,
): void {
  app.delete<{ Params: { name: string } }>(`/api/${collectionOf(kind)}/:name`, async (request, reply) => {
    const force = flag(queryOf(request, kind === 'Node' ? ['force'] : []), 'force') && {
      force: true as const,
    };
    const { name } = request.params;
    const preconditions = preconditionsOf(request, { match: true, create: false });
    accepted((await submit(context, request, { kind: command, name, ...force, ...preconditions })).result);
    return reply.code(204).send();
  });
}
