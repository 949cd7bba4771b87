// Lists the objects of one or several kinds, and reads one by its name.

import { OrionError } from '../../../lib/errors.ts';
import { type Collection, kinds, type ObjectKind, type RowOf } from '../../../model/kinds.ts';
import type { View } from '../../state/view.ts';
import { etagOf, sendObject } from '../context.ts';
import { isKnown, sendNotModified } from '../entity-tag.ts';
import { handle, type Handler } from '../handle.ts';
import { readSpecs } from '../spec/objects.ts';
import { snapshotRoute } from '../spec/watch.ts';
import { parseKinds } from '../watch/request.ts';
import { assertKnown, listRequestOf, versionOf } from './list-request.ts';
import { sendList, sendSnapshot } from './list-text.ts';
import { needsLeader, withLive } from './live-status.ts';

/** Every kind has `GET /api/COLLECTION` and `GET /api/COLLECTION/{name}`. */
export const readRoutes: readonly Handler[] = readSpecs.flatMap(({ kind, list: listRoute, one }) => {
  const { plural: collection, table } = kinds[kind];
  const hasReports = table === 'volume' || table === 'repository';
  return [
    handle(listRoute, async ({ context, request, reply, readView, readQuery, forward }) => {
      const query = readQuery();
      const list = listRequestOf(collection, query);
      await readView();
      const view = context.unredactedView; // `sendList` redacts in steps: a long list would block the peer.
      if (hasReports && needsLeader(context, request, table)) return forward();
      const index = list.at ?? view.appliedIndex;
      assertKnown(view, index, query.consistency !== undefined);
      const rows = index === view.appliedIndex ? view.table(table).values() : view.valuesAt(table, index);
      const shown = Array.from(rows, (row) => withLive(context, request, row));
      return sendList(reply, list, { rows: shown, index, turns: context.turns });
    }),

    handle(one, async ({ context, request, reply, params: { name }, readView, readQuery, forward }) => {
      const query = readQuery();
      const at = versionOf(query.at);
      const view = await readView();
      if (hasReports && needsLeader(context, request, table)) return forward();
      if (at !== undefined) assertKnown(view, at, query.consistency !== undefined);
      const object = at === undefined ? view.table(table).get(name) : view.objectAt(table, name, at);
      if (object === undefined) throw absent(collection, name);
      const shown = withLive(context, request, object);
      if (isKnown(reply, etagOf(object.metadata.resourceVersion))) return sendNotModified(reply);
      return sendObject(reply, 200, shown);
    }),
  ];
});

export const snapshotHandler = handle(
  snapshotRoute,
  async ({ context, request, reply, readView, readQuery }) => {
    const wanted = parseKinds(readQuery().kind);
    await readView();
    const view = context.unredactedView; // `sendSnapshot` redacts in steps.
    const rows = wanted
      .flatMap((kind) => Array.from(view.table(kinds[kind].table).values()))
      .map((row) => withLive(context, request, row));
    return sendSnapshot(reply, { rows, index: view.appliedIndex, turns: context.turns });
  },
);

export function absent(collection: Collection, name: string): OrionError {
  return new OrionError('NOT_FOUND', `There is no "${name}" among the ${collection}.`);
}

/** Throws NOT_FOUND. */
export function findObject<Kind extends ObjectKind>(
  view: View,
  kind: Kind,
  name: string,
): RowOf[(typeof kinds)[Kind]['table']] {
  const object = view.table<(typeof kinds)[Kind]['table']>(kinds[kind].table).get(name);
  if (object === undefined) throw absent(kinds[kind].plural, name);
  return object;
}
