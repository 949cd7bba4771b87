// The routes that list, restore and remove the entries of a volume's history, and that import data. All but the import need the
// reports of agents, so the leader serves them.

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { Clock } from '../../lib/clock.ts';
import { OrionError } from '../../lib/errors.ts';
import { agentSupports } from '../../model/capabilities.ts';
import { parseFields } from '../../model/documents/parse-fields.ts';
import { nameSchema } from '../../model/name-schema.ts';
import type { Volume } from '../../model/objects.ts';
import { importBodySchema, restoreBodySchema } from '../../model/volumes/history-schema.ts';
import { chooseEntry, inHistoryOrder } from '../../model/volumes/history.ts';
import { callerOf, restrictedRoleOf } from '../../server/api/callers.ts';
import { type ApiContext, sendJson } from '../../server/api/context.ts';
import { passOn } from '../../server/api/pass-on.ts';
import { bodyTextOf, optionalBodyOf, queryOf, renewDeadline } from '../../server/api/request.ts';
import { assertUnprotected, volumeNamed } from '../../server/api/resources/volume-access.ts';
import { originOf } from '../../server/api/submit.ts';
import { restoreOf } from '../../server/control/volumes/failover-plan.ts';
import { backupsOf, entriesOnNodes, type Restorable, withoutSource } from './history.ts';
import { volumeLimits } from './limits.ts';
import { beginOperation } from './operation-routes.ts';

type Request = FastifyRequest<{ Params: { name: string; id?: string } }>;

export function historyRoutes(app: FastifyInstance, context: ApiContext, clock: Clock): void {
  const onLeader =
    (serve: (volume: Volume, request: Request, reply: FastifyReply) => Promise<FastifyReply>) =>
    async (request: Request, reply: FastifyReply): Promise<FastifyReply> => {
      queryOf(request, []);
      const { controlPlane } = context;
      if (controlPlane.controlTerm() === undefined)
        return passOn(context, request, reply, volumeLimits.historyMs);
      await controlPlane.readBarrier();
      return serve(volumeNamed(context.viewOf(request.raw), request.params.name), request, reply);
    };

  app.get(
    '/api/volumes/:name/history',
    onLeader(async (volume, request, reply) => {
      const view = context.viewOf(request.raw);
      const backups = await backupsOf(context, volume);
      const entries = inHistoryOrder([...entriesOnNodes(context, volume), ...backups.entries]).map(
        withoutSource,
      );
      const silent = [...view.nodes.values()]
        .filter(
          (node) =>
            !context.volumes.current.has(node.metadata.name) &&
            (node.status.state !== 'ready' || agentSupports(node, 'level3')),
        )
        .map(({ metadata }) => `${metadata.name} is not connected: its entries may be missing or outdated`);
      return sendJson(reply, 200, {
        entries,
        ...(view.level >= 4 && { asOf: new Date(clock.wallMs()).toISOString() }),
        warnings: [...(backups.error === undefined ? [] : [backups.error]), ...silent],
      });
    }),
  );

  app.delete(
    '/api/volumes/:name/history/:id',
    onLeader(async (volume, request, reply) => {
      const { name } = volume.metadata;
      const { id = '' } = request.params;
      assertUnprotected(context.unredactedView, request.raw, volume);
      const entry = entriesOnNodes(context, volume).find((one) => one.id === id);
      if (entry?.kind !== 'kept')
        throw new OrionError(
          'NOT_FOUND',
          `The volume "${name}" has no kept data "${id}": see \`orion volume history ${name}\`. Copies and backups expire on their own.`,
        );
      await forget(context, clock, { node: entry.node, name, id });
      context.log({ caller: callerOf(request.raw).name, volume: name, id }, 'kept data removed');
      return reply.code(204).send();
    }),
  );

  app.post(
    '/api/volumes/:name/restore',
    onLeader(async (volume, request, reply) => {
      const fields = await context.bodies.fields(optionalBodyOf(request), {
        required: [],
        optional: ['at', 'as'],
      });
      const { at, as } = parseFields(restoreBodySchema, fields);
      assertUnprotected(context.unredactedView, request.raw, volume);
      const entry = await entryAt(context, volume, at);
      // Nothing tells whether the services of that volume were privileged.
      if (entry.uid !== volume.metadata.uid && restrictedRoleOf(request.raw) !== undefined)
        throw new OrionError(
          'FORBIDDEN',
          `The entry ${entry.id} is of an earlier volume named "${volume.metadata.name}". This needs the role admin.`,
        );
      renewDeadline(request); // The list of backups may have used it up.
      if (as !== undefined) assertFree(context, request, as);
      const name = as ?? volume.metadata.name;
      const site = restoreOf(volume, { view: context.viewOf(request.raw), states: context.volumes });
      const to = entry.kind === 'backup' ? site?.to : entry.node;
      if (to === undefined)
        throw new OrionError('CONFLICT', 'No node can take a volume now: see `orion get nodes`.');
      const id = await beginOperation(context, request, {
        operation: 'restore',
        name,
        to,
        sources: { [name]: entry.source },
        ...(site?.isOwnerOutdated && { isOwnerOutdated: true }),
      });
      return sendJson(reply, 202, { id, volume: name, entry: withoutSource(entry) });
    }),
  );

  app.post('/api/volumes/:name/import', async (request: Request, reply) => {
    queryOf(request, []);
    const { name } = request.params;
    if (!nameSchema.safeParse(name).success)
      throw new OrionError(
        'INVALID',
        `"${name}" cannot be the name of a volume: use lower-case letters, digits and hyphens.`,
      );
    const fields = await context.bodies.fields(bodyTextOf(request), {
      required: ['node', 'source'],
      optional: [],
    });
    const { node: to, source } = parseFields(importBodySchema, fields);
    const id = await beginOperation(context, request, {
      operation: 'import',
      name,
      to,
      sources: { [name]: source },
    });
    return sendJson(reply, 202, { id });
  });
}

/** An id on a node needs no list of backups, which is slow and may fail. Anything else might get the wrong entry without it. */
async function entryAt(context: ApiContext, volume: Volume, at: string | undefined): Promise<Restorable> {
  const named = entriesOnNodes(context, volume).find(({ id }) => id === at);
  if (named !== undefined) return named;
  const { entries, error, doubt } = await backupsOf(context, volume);
  if (error !== undefined)
    throw new OrionError('CONFLICT', `${error} Kept data can still be restored with --at ID.`);
  if (at === undefined && doubt !== undefined) throw new OrionError('CONFLICT', doubt);
  return chooseEntry(
    volume.metadata.name,
    inHistoryOrder([...entriesOnNodes(context, volume), ...entries]),
    at,
  );
}

/** The volume that a failed restore has left is free, and so is that of a repeated request. */
function assertFree({ viewOf }: ApiContext, request: FastifyRequest, name: string): void {
  const taken = viewOf(request.raw).table('volume').get(name);
  if (taken === undefined || (taken.status.phase === 'pending' && taken.metadata.owner === undefined)) return;
  const { operation: id } = originOf(request);
  if (taken.status.results?.some((one) => one.id === id) === true) return;
  throw new OrionError('CONFLICT', `The volume "${name}" exists already: choose another name.`);
}

/** Resolves when the node no longer reports the entry. */
async function forget(
  { volumes, sendToAgent }: ApiContext,
  clock: Clock,
  { node, name, id }: { readonly node: string; readonly name: string; readonly id: string },
): Promise<void> {
  if (sendToAgent?.(node, { type: 'volumes.forget', name, id }) !== true)
    throw new OrionError('CONFLICT', `The node ${node} has this data, and is not connected.`);
  const isGone = await new Promise<boolean>((resolve) => {
    const settle = (result: boolean): void => {
      cancel();
      unsubscribe();
      resolve(result);
    };
    const cancel = clock.after(volumeLimits.forgetMs, () => settle(false));
    const unsubscribe = volumes.onChange(() => {
      if (volumes.current.get(node)?.kept.every((one) => one.id !== id) === true) settle(true);
    });
  });
  if (!isGone)
    throw new OrionError(
      'OUTCOME_UNKNOWN',
      `The node ${node} has not confirmed the removal: see the history.`,
    );
}
