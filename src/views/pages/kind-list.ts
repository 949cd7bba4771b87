// The list of one kind in the UIs, built from its descriptor.

import { endpointsIn } from '../apps/endpoints.ts';
import type { KindContext, LiveContext, KindColumn } from '../kinds/kind-view.ts';
import { kindView, nameOf } from '../kinds/list.ts';
import { span, type Line } from '../model/cells.ts';
import type { KindName, Listed } from '../model/refs.ts';
import { rowsOf, type Column } from '../model/table.ts';
import type { View, ViewContext } from '../model/view.ts';
import { itemsOf, type World } from '../model/world.ts';
import { volumeNamesIn } from '../volumes/volume-names.ts';

/** `empty` replaces the descriptor's text for an empty list. */
export function listView(kind: KindName, empty = kindView(kind).empty): View {
  const view = kindView(kind);
  return {
    ...view.page,
    body: (context) => {
      const columns = view.columns.flatMap((column) => uiColumn(column, context) ?? []);
      const items = view.items?.(context) ?? byName(kind, context.world);
      const rows = rowsOf(
        columns,
        items,
        (one) => ({
          key: nameOf(one),
          ref: { kind, name: nameOf(one) },
          labels: 'metadata' in one ? one.metadata.labels : {},
        }),
        (one) => view.children?.(one, context),
      );
      return { kind: 'table', columns, rows, empty };
    },
  };
}

export const kindContext = ({ now, world }: LiveContext): KindContext => ({
  nowMs: now.wallMs,
  serviceOf: (name) => world.services.get(name),
  endpoints: endpointsIn(world),
  cluster: world.cluster,
  volumeNames: volumeNamesIn(world),
});

const byName = (kind: KindName, world: World): readonly Listed[] =>
  itemsOf(world, kind).toSorted((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));

function uiColumn(column: KindColumn<Listed>, context: ViewContext): Column<Listed> | undefined {
  if (column.ui === false) return undefined;
  const { cell, sort, fromIn, ...layout } = column.ui ?? {};
  const shared = kindContext(context);
  const sharedCell = (one: Listed): Line => {
    if (!('cell' in column)) return [];
    const text = column.cell(one, shared);
    return text === '' ? [] : [span(shared.volumeNames?.inText(text) ?? text, column.tone?.(one, shared))];
  };
  return {
    ...layout,
    title: column.title,
    cell: (one) => cell?.(one, context) ?? sharedCell(one),
    ...(sort && { sort: (one: Listed) => sort(one, context) }),
    ...(fromIn && { from: fromIn(context) }),
  };
}
