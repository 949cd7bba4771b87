// Turns columns and items into untyped rows. arrange.ts filters, sorts and expands them.
//
// T1. Cells are computed lazily: only the sort column and the visible rows. Child rows are built when their parent is expanded or filtered.

import type { Line } from './cells.ts';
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
