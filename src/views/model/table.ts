// Turns columns and items into untyped rows, and filters, sorts and expands them. tui/model/table-painting.ts paints them.
//
// T1. Cells are computed lazily: only the sort column and the visible rows. Child rows are built when their parent is expanded or filtered.

import type { Line } from './cells.ts';
import type { ListState } from './list-state.ts';
import type { Ref } from './refs.ts';

export interface Column<T> {
  readonly title: string;
  readonly cell: (item: T) => Line | string;
  /** The sort key. Default: the text. */
  readonly sort?: (item: T) => string | number;
  readonly align?: 'right';
  /** The table width from which it is shown. Default: always. */
  readonly from?: number;
  /** The maximum width in cells. Default: the remaining space. */
  readonly max?: number;
  /** Truncated last, because part of a bar or number is useless. */
  readonly rigid?: true;
}

export interface Row {
  readonly key: string;
  readonly ref: Ref | undefined;
  readonly labels: Readonly<Record<string, string>>;
  readonly hasChildren: boolean;
  readonly children: () => readonly Row[];
  /** Cells by column; or one line over all of them. */
  readonly cell: (column: number) => Line;
  readonly line: (() => Line) | undefined;
  readonly sortValue: (column: number) => string | number;
}

export interface TableBody {
  readonly kind: 'table';
  readonly columns: readonly Omit<Column<never>, 'cell' | 'sort'>[];
  readonly rows: readonly Row[];
  /** Rows with children are open unless toggled. Default: closed unless toggled. */
  readonly open?: boolean;
  /** A top-level row that matches the filter keeps all its children. Default: each must match. */
  readonly keepsChildren?: true;
  /** Lines above the heading. */
  readonly above?: readonly Line[];
  /** Shown if there is no row. */
  readonly empty: string;
}

/** The identity and children of a row. */
export interface RowFacts {
  readonly key: string;
  readonly ref?: Ref | undefined;
  readonly labels?: Readonly<Record<string, string>>;
  readonly children?: (() => readonly Row[]) | undefined;
}

export function rowsOf<T>(
  columns: readonly Column<T>[],
  items: Iterable<T>,
  facts: (item: T) => Omit<RowFacts, 'children'>,
  /** Rows below that of `item`; absent, or undefined for an item: none. */
  children: (item: T) => RowFacts['children'] = noChildren,
): readonly Row[] {
  const table: ItemTable<T> = { columns, facts, children };
  return Array.from(items, (item) => new ItemRow(table, item));
}

const noChildren = (): undefined => undefined;

interface ItemTable<T> {
  readonly columns: readonly Column<T>[];
  readonly facts: (item: T) => Omit<RowFacts, 'children'>;
  readonly children: (item: T) => RowFacts['children'];
}

/** Computes each part on demand (T1). */
class ItemRow<T> implements Row {
  readonly #table: ItemTable<T>;
  readonly #item: T;
  readonly line = undefined;

  constructor(table: ItemTable<T>, item: T) {
    this.#table = table;
    this.#item = item;
  }

  get key(): string {
    return this.#table.facts(this.#item).key;
  }

  get ref(): Ref | undefined {
    return this.#table.facts(this.#item).ref;
  }

  get labels(): Readonly<Record<string, string>> {
    return this.#table.facts(this.#item).labels ?? {};
  }

  get hasChildren(): boolean {
    return this.#table.children(this.#item) !== undefined;
  }

  children(): readonly Row[] {
    return this.#table.children(this.#item)?.() ?? [];
  }

  cell(column: number): Line {
    return toLine(this.#table.columns[column]?.cell(this.#item) ?? '');
  }

  sortValue(column: number): string | number {
    return this.#table.columns[column]?.sort?.(this.#item) ?? textOf(this.cell(column));
  }
}

/** A child row: one line across all columns, which filters match as a whole. */
export function lineRow(facts: RowFacts, line: () => Line): Row {
  const { key, ref, labels = {}, children } = facts;
  return { key, ref, labels, ...below(children), cell: () => [], line, sortValue: () => key };
}

const none = (): readonly Row[] => [];

const below = (children: RowFacts['children']): Pick<Row, 'hasChildren' | 'children'> => ({
  hasChildren: children !== undefined,
  children: children ?? none,
});

const toLine = (content: Line | string): Line =>
  typeof content === 'string' ? [{ text: content, tone: 'plain' }] : content;

export const textOf = (line: Line): string => line.map((one) => one.text).join('');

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
