// Handlers for the writes that most kinds share: a deletion, and a command that responds with its object.

import type { FastifyRequest } from 'fastify';
import type { CommandBody } from '../../../model/command.ts';
import type { Preconditions } from '../../../model/preconditions.ts';
import type { BodyName } from '../../../protocol/api/request-bodies.ts';
import { accepted, sendWritten } from '../context.ts';
import { type Call, handle, type Handler } from '../handle.ts';
import { flag, preconditionsOf, queryOf } from '../request.ts';
import { jobSpec } from '../spec/jobs.ts';
import { nodeSpec, routeSpec, serviceSpec, settingSpec } from '../spec/objects.ts';
import { ifMatch, ifNoneMatch, type NamedRoute, type Route } from '../spec/route.ts';
import { secretSpec } from '../spec/secrets.ts';
import { tokenSpec } from '../spec/tokens.ts';
import { submit } from '../submit.ts';

const readPreconditions = (request: FastifyRequest, { headers = [] }: Route): Preconditions =>
  preconditionsOf(request, { match: headers.includes(ifMatch), create: headers.includes(ifNoneMatch) });

/** Submits the command that `build` returns, with the preconditions that the entry lists. The route takes no query. */
export function handleUpdate<Path extends string, Body extends BodyName = never>(
  route: Route<Path, Body>,
  build: (call: Call<Path, Body>) => CommandBody | Promise<CommandBody>,
): Handler {
  return handle(route, async (call) => {
    const { context, request, reply } = call;
    queryOf(request, []);
    const command = { ...(await build(call)), ...readPreconditions(request, route) };
    return sendWritten(reply, await submit(context, request, command));
  });
}

export function handleDeletion(
  route: NamedRoute,
  kind: Extract<CommandBody['kind'], `${string}.delete`>,
): Handler {
  const keys = route.query?.map(({ name }) => name) ?? [];
  return handle(route, async ({ context, request, reply, params: { name } }) => {
    const force = flag(queryOf(request, keys), 'force') && { force: true as const };
    const preconditions = readPreconditions(request, route);
    accepted((await submit(context, request, { kind, name, ...force, ...preconditions })).result);
    return reply.code(204).send();
  });
}

export const deleteRoutes: readonly Handler[] = [
  handleDeletion(serviceSpec.delete, 'service.delete'),
  handleDeletion(jobSpec.delete, 'job.delete'),
  handleDeletion(nodeSpec.delete, 'node.delete'),
  handleDeletion(routeSpec.delete, 'route.delete'),
  handleDeletion(settingSpec.delete, 'setting.delete'),
  handleDeletion(secretSpec.delete, 'secret.delete'),
  handleDeletion(tokenSpec.delete, 'token.delete'),
];
