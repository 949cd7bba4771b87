// Filters, sorts and expands the rows of a table.

import type { ListState } from './list-state.ts';
import { type Row, type TableBody, textOf } from './table.ts';

/** A row with its position in the tree. */
export interface Shown {
  readonly row: Row;
  readonly depth: number;
  readonly isLast: boolean;
  /** For each ancestor except the root: whether it has later siblings. */
  readonly trunks: readonly boolean[];
  readonly isOpen: boolean;
}

/** The visible rows: filtered, sorted, and with the children of expanded rows. */
export function arrange(body: TableBody, state: ListState): readonly Shown[] {
  const shown: Shown[] = [];
  place({ body, state, shown }, body.rows, []);
  return shown;
}

interface Arranging {
  readonly body: TableBody;
  readonly state: ListState;
  readonly shown: Shown[];
}

/** `trunks` has an entry for each ancestor: whether it has later siblings. */
function place(to: Arranging, rows: readonly Row[], trunks: readonly boolean[]): void {
  const { body, state, shown } = to;
  const depth = trunks.length;
  const kept = state.filter === undefined ? rows : rows.filter((row) => isKept(body, state, row));
  const sorted = depth === 0 ? sortRows(body, state, kept) : kept;
  const below = trunks.slice(1);
  for (const [index, row] of sorted.entries()) {
    const isOpen = row.hasChildren && (body.open === true) !== state.toggled.has(row.key);
    const isLast = index === sorted.length - 1;
    shown.push({ row, depth, isLast, trunks: below, isOpen });
    if (!isOpen) continue;
    const isWhole = body.keepsChildren === true && depth === 0 && matches(body, state, row);
    place(isWhole ? { ...to, state: { ...state, filter: undefined } } : to, row.children(), [
      ...trunks,
      !isLast,
    ]);
  }
}

/** A row is kept if it or a descendant matches. */
const isKept = (body: TableBody, state: ListState, row: Row): boolean =>
  matches(body, state, row) || row.children().some((child) => isKept(body, state, child));

function matches(body: TableBody, state: ListState, row: Row): boolean {
  if (state.filter === undefined) return true;
  const text =
    row.line === undefined
      ? body.columns.map((_, index) => textOf(row.cell(index))).join(' ')
      : textOf(row.line());
  return state.filter.matches(text, row.labels);
}

function sortRows(body: TableBody, { sort }: ListState, rows: readonly Row[]): readonly Row[] {
  const column = body.columns.findIndex((one) => one.title === sort?.column);
  if (sort === undefined || column < 0) return rows;
  const direction = sort.descending ? -1 : 1;
  const keyed = rows.map((row) => ({ row, value: row.sortValue(column) }));
  return keyed.sort((a, b) => direction * compare(a.value, b.value)).map((one) => one.row);
}

function compare(a: string | number, b: string | number): number {
  if (a === b) return 0;
  if (typeof a === typeof b) return a < b ? -1 : 1;
  return typeof a === 'number' ? -1 : 1;
}

/** Keeps the selection on its row, or on a neighbour if it is gone. Returns its index, or -1 in an empty table. */
export function selectedIndex(shown: readonly Shown[], state: ListState): number {
  const isThere = shown[state.index]?.row.key === state.selected; // most often
  const found = isThere ? state.index : shown.findIndex(({ row }) => row.key === state.selected);
  state.index = found >= 0 ? found : Math.max(0, Math.min(state.index, shown.length - 1));
  state.selected = shown[state.index]?.row.key ?? state.selected;
  return shown.length === 0 ? -1 : state.index;
}
