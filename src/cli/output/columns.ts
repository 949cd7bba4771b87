// The table columns and row order of a kind, built from its descriptor.

import type { Lookups } from '../../views/kinds/kind-view.ts';
import { kindView } from '../../views/kinds/list.ts';
import type { Tone as ViewTone } from '../../views/model/cells.ts';
import type { KindName, Listed } from '../../views/model/refs.ts';
import type { Tone } from './colour.ts';
import type { Column, TableStyle } from './table.ts';

const tones: Readonly<Partial<Record<ViewTone, Tone>>> = {
  good: 'good',
  warn: 'warning',
  bad: 'bad',
  dim: 'faint',
};

export const terminalTone = (tone: ViewTone | undefined): Tone | undefined => tone && tones[tone];

/** `nowMs` reads the wall clock, for ages. Columns that need a missing lookup are omitted. */
export function columnsOf(
  kind: KindName,
  nowMs: () => number,
  lookups: Lookups = {},
): readonly Column<Listed>[] {
  return kindView(kind).columns.flatMap((column) => {
    if (!('cell' in column) || (column.needs !== undefined && lookups[column.needs] === undefined)) return [];
    const { groupOf, ...shared } = column;
    return Object.assign(
      shared,
      groupOf && { groupOf: (one: Listed) => groupOf(one, { nowMs: nowMs(), ...lookups }) },
      {
        cell: (one: Listed, { volumeNames }: TableStyle) =>
          column.cell(one, { nowMs: nowMs(), volumeNames, ...lookups }),
        tone: (one: Listed) => terminalTone(column.tone?.(one, { nowMs: nowMs(), ...lookups })),
      },
    );
  });
}

export function inOrder<T extends Listed>(kind: KindName, items: readonly T[]): readonly T[] {
  const { order } = kindView(kind);
  return order === undefined ? items : items.toSorted(order);
}
