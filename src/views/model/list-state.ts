// The selection, scroll position, order, filter and marks of a list or text. Each place keeps one, so that going back restores it.

import type { Filter } from './filter.ts';
import type { Sort } from './memory.ts';

export interface ListState {
  /** Key of the selected row. It stays selected wherever it moves to. */
  selected: string | undefined;
  /** Its last index. If the row disappears, its neighbour is selected. */
  index: number;
  /** First row, and first column of a text, that is shown. */
  top: number;
  left: number;
  filter: Filter | undefined;
  sort: Sort | undefined;
  readonly marks: Set<string>;
  /** Keys of rows that the user expanded or collapsed, against the view's default. */
  readonly toggled: Set<string>;
  /** The widest that each column has been, so that columns do not jump while scrolling. */
  widths: Map<string, number>;
}

export function newListState(sort?: Sort): ListState {
  return {
    selected: undefined,
    index: 0,
    top: 0,
    left: 0,
    filter: undefined,
    sort,
    marks: new Set(),
    toggled: new Set(),
    widths: new Map(),
  };
}

/** `top` such that `index` is among `height` rows, moved no further than needed. */
export function scrolled(top: number, index: number, height: number, count: number): number {
  const last = Math.max(0, count - height);
  if (index < top) return Math.max(0, index);
  if (index >= top + height) return Math.min(last, index - height + 1);
  return Math.max(0, Math.min(top, last));
}
