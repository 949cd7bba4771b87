// The table columns and row order of a kind, built from its descriptor.

import type { ServiceOf } from '../../views/explain/route-state.ts';
import type { KindName, Listed } from '../../views/kinds/kind-view.ts';
import { kindView } from '../../views/kinds/list.ts';
import type { Tone as ViewTone } from '../../views/model/cells.ts';
import type { Tone } from './colour.ts';
import type { Column } from './table.ts';

const tones: Readonly<Partial<Record<ViewTone, Tone>>> = {
  good: 'good',
  warn: 'warning',
  bad: 'bad',
  dim: 'faint',
};

export const terminalTone = (tone: ViewTone | undefined): Tone | undefined => tone && tones[tone];

/** `nowMs` reads the wall clock, for ages. Without `serviceOf`, columns that need the services are omitted. */
export function columnsOf(
  kind: KindName,
  nowMs: () => number,
  serviceOf?: ServiceOf,
): readonly Column<Listed>[] {
  return kindView(kind).columns.flatMap((column) => {
    if (!('cell' in column) || (column.needsServices === true && serviceOf === undefined)) return [];
    return Object.assign({}, column, {
      cell: (one: Listed) => column.cell(one, { nowMs: nowMs(), serviceOf }),
      tone: (one: Listed) => terminalTone(column.tone?.(one, { nowMs: nowMs(), serviceOf })),
    });
  });
}

export function inOrder<T extends Listed>(kind: KindName, items: readonly T[]): readonly T[] {
  const { order } = kindView(kind);
  return order === undefined ? items : items.toSorted(order);
}
