// Handlers for the writes that most kinds share: a deletion, and a command that responds with its object.

import type { CommandBody } from '../../../model/command.ts';
import type { BodyName } from '../../../protocol/api/request-bodies.ts';
import { type Call, handle, type Handler } from '../handle.ts';
import { flag } from '../request.ts';
import { jobSpec } from '../spec/jobs.ts';
import { nodeSpec, routeSpec, serviceSpec, settingSpec } from '../spec/objects.ts';
import type { NamedRoute, Route } from '../spec/route.ts';

/** Submits the command that `build` returns, with the preconditions that the entry lists. */
export function handleUpdate<Path extends string, Body extends BodyName = never>(
  route: Route<Path, Body>,
  build: (call: Call<Path, Body>) => CommandBody | Promise<CommandBody>,
): Handler {
  return handle(route, async (call) => call.write({ ...(await build(call)), ...call.readPreconditions() }));
}

export function handleDeletion(
  route: NamedRoute,
  kind: Extract<CommandBody['kind'], `${string}.delete`>,
): Handler {
  return handle(route, async ({ reply, params: { name }, readQuery, readPreconditions, commit }) => {
    const force = flag(readQuery(), 'force') && { force: true as const };
    await commit({ kind, name, ...force, ...readPreconditions() });
    return reply.code(204).send();
  });
}

export const deleteRoutes: readonly Handler[] = [
  handleDeletion(serviceSpec.delete, 'service.delete'),
  handleDeletion(jobSpec.delete, 'job.delete'),
  handleDeletion(nodeSpec.delete, 'node.delete'),
  handleDeletion(routeSpec.delete, 'route.delete'),
  handleDeletion(settingSpec.delete, 'setting.delete'),
];
