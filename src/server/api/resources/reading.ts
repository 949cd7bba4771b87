// Reads are linearizable unless the client asks for a stale one. Response headers always report their freshness.

import type { FastifyReply, FastifyRequest } from 'fastify';
import { OrionError } from '../../../lib/errors.ts';
import { type Collection, kinds } from '../../../model/kinds.ts';
import type { View } from '../../state/view.ts';
import { type ApiContext, etagOf, sendObject } from '../context.ts';
import { isKnown, sendNotModified } from '../entity-tag.ts';
import { handle, type Handler } from '../handle.ts';
import { passOn } from '../pass-on.ts';
import { queryOf } from '../request.ts';
import { readSpecs } from '../spec/objects.ts';
import { assertKnown, listKeys, listRequestOf, versionOf } from './list-request.ts';
import { sendList } from './list-text.ts';
import { needsLeader, withLive } from './live-status.ts';

/** Every kind has `GET /api/COLLECTION` and `GET /api/COLLECTION/{name}`. */
export const readRoutes: readonly Handler[] = readSpecs.flatMap(({ kind, list: listRoute, one }) => {
  const { plural: collection, table } = kinds[kind];
  const isLive = table === 'volume' || table === 'repository';
  return [
    handle(listRoute, async ({ context, request, reply }) => {
      const query = queryOf(request, listKeys);
      const list = listRequestOf(collection, query);
      await viewAs(query.consistency, reply, context);
      const view = context.unredactedView; // `sendList` redacts in steps: a long list would block the peer.
      if (isLive && needsLeader(context, request, table)) return passOn(context, request, reply);
      const index = list.at ?? view.appliedIndex;
      assertKnown(view, index, query.consistency !== undefined);
      const rows = index === view.appliedIndex ? view.table(table).values() : view.valuesAt(table, index);
      const shown = isLive ? [...rows].map((row) => withLive(context, request, row)) : [...rows];
      return sendList(reply, list, { rows: shown, index, turns: context.turns });
    }),

    handle(one, async ({ context, request, reply, params: { name } }) => {
      const query = queryOf(request, ['consistency', 'at']);
      const at = versionOf(query.at);
      const view = await viewAs(query.consistency, reply, context);
      if (isLive && needsLeader(context, request, table)) return passOn(context, request, reply);
      if (at !== undefined) assertKnown(view, at, query.consistency !== undefined);
      const object = at === undefined ? view.table(table).get(name) : view.objectAt(table, name, at);
      if (object === undefined) throw absent(collection, name);
      const shown = withLive(context, request, object);
      if (isKnown(reply, etagOf(object.metadata.resourceVersion))) return sendNotModified(reply);
      return sendObject(reply, 200, shown);
    }),
  ];
});

export function absent(collection: Collection, name: string): OrionError {
  return new OrionError('NOT_FOUND', `There is no "${name}" among the ${collection}.`);
}

/** The view that this request may read, once it may; its freshness goes into the response headers. */
export async function viewFor(
  request: FastifyRequest,
  reply: FastifyReply,
  context: Pick<ApiContext, 'controlPlane' | 'viewOf'>,
): Promise<View> {
  return viewAs(queryOf(request, ['consistency']).consistency, reply, context);
}

/** The same, where the query holds more: `consistency` is what it says of that. */
export async function viewAs(
  consistency: string | undefined,
  reply: FastifyReply,
  { controlPlane, viewOf }: Pick<ApiContext, 'controlPlane' | 'viewOf'>,
): Promise<View> {
  if (consistency === undefined) await controlPlane.readBarrier();
  else if (consistency !== 'stale')
    throw new OrionError('MALFORMED', '"consistency" must be "stale" or omitted.');
  controlPlane.assertReadable();
  const { index, leader, lastContactMs } = controlPlane.freshness();
  reply.header('x-orion-index', index);
  reply.header('x-orion-leader', leader ?? '');
  if (lastContactMs !== undefined) reply.header('x-orion-last-contact-ms', Math.round(lastContactMs));
  return viewOf(reply.request.raw);
}
