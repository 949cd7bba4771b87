// Tables for people: one row an object, columns two spaces apart. Programs ask for `-o json`.
//
// T1. A pipe and `-o wide` get every cell in full, on the line of its row.
// T2. On a terminal, only columns with `isCut` are truncated, and only those with `leaves` are hidden. What does not fit then
//     goes below its row.

import { groupBy } from '../../lib/group-by.ts';
import { clipped, printable, widthOf } from '../../views/text.ts';
import type { VolumeNames } from '../../views/volumes/volume-names.ts';
import { type Paint, plain, type Tone } from './colour.ts';
import { type Fitting, fitted, gapCells, wrapped } from './fit.ts';

export interface Column<T> extends Fitting {
  readonly title: string;
  readonly cell: (item: T, style: TableStyle) => string;
  /** Shown by `-o wide` alone. */
  readonly isWide?: true;
  /** Never cut. On a terminal it comes last, or below its row if it does not fit. At most one in a table. */
  readonly isMessage?: true;
  /** With `isMessage`: a terminal shows long messages below the table, and only one for the rows with the same key. */
  readonly groupOf?: ((item: T) => string) | undefined;
  readonly tone?: (item: T) => Tone | undefined;
}

export interface TableStyle {
  readonly isWide: boolean;
  readonly hasTitles: boolean;
  readonly paint: Paint;
  /** The terminal width to fit. Undefined: no limit. */
  readonly cells?: number | undefined;
  /** Undefined: volumes have their stored names. */
  readonly volumeNames?: VolumeNames | undefined;
  /** Gets the title of each column that has content, and is hidden or truncated. */
  readonly onHidden?: (title: string) => void;
}

const plainStyle: TableStyle = { isWide: false, hasTitles: true, paint: plain };

/** A longer message is not repeated in each row, even where it fits. */
const repeatedCellsMax = 24;

/** The table's lines, titles first, each ended by a newline. An empty cell is shown as `-`. */
export function renderTable<T>(
  columns: readonly Column<T>[],
  items: readonly T[],
  style: TableStyle = plainStyle,
): string {
  return new Table(columns, style, { isComplete: true }).render(items);
}

/** A remark below a table. Empty without `text`. */
export const remarkLines = (text: string, { cells, paint }: TableStyle, tone: Tone = 'faint'): string =>
  wrapped(text, cells)
    .map((line) => `${paint(line, tone)}\n`)
    .join('');

/** A streaming table: later rows keep the layout of the first ones. */
export class Table<T> {
  readonly #columns: readonly Column<T>[];
  /** On a terminal, this column is laid out after the others. */
  readonly #message: Column<T> | undefined;
  readonly #style: TableStyle;
  /** There are no later rows. */
  readonly #isComplete: boolean;
  /** The width of each column, undefined for one that is not in the row. Set by the first rows. */
  #widths: readonly (number | undefined)[] | undefined;

  constructor(columns: readonly Column<T>[], style: TableStyle, { isComplete = false } = {}) {
    const shown = columns.filter((column) => style.isWide || column.isWide !== true);
    this.#message = style.cells === undefined ? undefined : shown.find(({ isMessage }) => isMessage);
    this.#columns = shown.filter((column) => column !== this.#message);
    this.#style = style;
    this.#isComplete = isComplete;
  }

  /** Lines for `items`; the first call begins with the titles. */
  render(items: readonly T[]): string {
    const rows = items.map((item) => ({ item, cells: this.#columns.map((one) => this.#text(one, item)) }));
    const isFirst = this.#widths === undefined;
    this.#widths ??= this.#fitted(rows.map(({ cells }) => cells));
    const groups = this.#groupsOf(items);
    const grouped = new Set(groups.flat());
    const messages = items.map((item) => (grouped.has(item) ? '' : this.#text(this.#message, item)));
    const title =
      groups.length > 0 && messages.every((one) => one === '') ? '' : (this.#message?.title ?? '');
    const lines = rows.flatMap(({ item, cells }, at) =>
      this.#lines(cells, item, { title, text: messages[at] || (grouped.has(item) ? undefined : '') }),
    );
    const titles = this.#columns.map((column) => column.title);
    if (isFirst && this.#style.hasTitles)
      lines.unshift(...this.#lines(titles, undefined, { title, text: '' }));
    if (groups.length > 0) lines.push('', this.#style.paint(this.#message?.title ?? '', 'faint'));
    return [...lines, ...groups.flatMap((group) => this.#note(group))].map((line) => `${line}\n`).join('');
  }

  #text(column: Column<T> | undefined, item: T): string {
    const text = printable(column?.cell(item, this.#style) ?? '');
    return this.#style.volumeNames?.inText(text) ?? text;
  }

  #fitted(rows: readonly (readonly string[])[]): readonly (number | undefined)[] {
    const { cells, onHidden } = this.#style;
    const titles = this.#columns.map(({ title }) => widthOf(title));
    const contents = titles.map((_, i) =>
      rows.reduce((most, row) => Math.max(most, widthOf(row[i] ?? '')), 0),
    );
    const widths = titles.map((title, i) => Math.max(title, contents[i] ?? 0));
    if (cells === undefined) return widths;
    const isBlank = (i: number): boolean => this.#isComplete && rows.length > 0 && contents[i] === 0;
    const columns = this.#columns.map((column, i) => (isBlank(i) ? { leaves: Number.MAX_VALUE } : column));
    const fit = fitted(columns, widths, { titles, cells });
    for (const [i, { title, leaves }] of this.#columns.entries()) {
      const width = fit[i] ?? (leaves === undefined ? Infinity : 0);
      if (width < (contents[i] ?? 0)) onHidden?.(title);
    }
    return fit;
  }

  /** The rows whose messages go below the table: failures first, and then the larger groups. */
  #groupsOf(items: readonly T[]): readonly (readonly T[])[] {
    const { groupOf, tone, title = '' } = this.#message ?? {};
    if (groupOf === undefined || !this.#isComplete || items.length < 2) return [];
    const used = (this.#widths ?? []).reduce<number>(
      (sum, one) => sum + (one === undefined ? 0 : one + gapCells),
      0,
    );
    const left = (this.#style.cells ?? Infinity) - used;
    const widthOfMessage = (item: T): number => widthOf(this.#text(this.#message, item));
    const withMessage = items.filter((item) => widthOfMessage(item) > 0);
    const isBad = (group: readonly T[]): number => Number(group.some((item) => tone?.(item) === 'bad'));
    return [...groupBy(withMessage, groupOf).values()]
      .filter((group) => {
        const most = group.length > 1 ? Math.min(left, repeatedCellsMax) : left;
        return widthOf(title) > left || group.some((item) => widthOfMessage(item) > most);
      })
      .sort((a, b) => isBad(b) - isBad(a) || b.length - a.length);
  }

  /** The names of the rows, and the message of the first. */
  #note(group: readonly T[]): readonly string[] {
    const { cells, paint } = this.#style;
    const naming = this.#columns.slice(
      0,
      1 +
        Math.max(
          0,
          this.#columns.findIndex(({ title }) => title === 'NAME'),
        ),
    );
    const names = group.map((item) => naming.map((column) => this.#text(column, item)).join(' '));
    const [first, ...others] = group.map((item) => this.#text(this.#message, item));
    const example = others.every((one) => one === first) ? '' : `For example, ${names[0]}: `;
    const tone = group.map((item) => this.#message?.tone?.(item)).at(0);
    return [
      ...wrapped(
        names.map((name, at) => name + (at < names.length - 1 ? ',' : ':')),
        cells,
      ).map((line) => paint(line, tone)),
      ...wrapped(example + first, cells, gapCells),
    ];
  }

  /** A row, or without `item` the titles. `message.text` is undefined if it is below the table. */
  #lines(
    cells: readonly string[],
    item: T | undefined,
    message: { readonly title: string; readonly text: string | undefined },
  ): readonly string[] {
    const { paint, cells: space = Infinity } = this.#style;
    const last = this.#widths?.findLastIndex((width) => width !== undefined);
    const below: string[] = [];
    const addBelow = (text: string, tone: Tone | undefined): number =>
      below.push(...wrapped(text, space, gapCells).map((line) => paint(line, tone)));
    let [line, gap, used] = ['', '', 0];
    for (const [i, column] of this.#columns.entries()) {
      const [cell = '', width] = [cells[i], this.#widths?.[i]];
      const tone = item === undefined || cell === '' ? 'faint' : column.tone?.(item);
      if (width === undefined) {
        if (item !== undefined && cell !== '' && column.leaves === undefined)
          addBelow(`${column.title}: ${cell}`, tone); // T2
        continue;
      }
      // The last column gets the remaining width, since later rows may need more.
      const most = i === last ? Math.max(width, space - used) : width;
      const text = (space !== Infinity && column.isCut === true ? clipped(cell, most) : cell) || '-';
      line += gap + paint(text, tone);
      gap = ' '.repeat(Math.max(0, width - widthOf(text)) + gapCells);
      used += widthOf(text) + gap.length;
    }
    const { title, text = 'below' } = message;
    const hasColumn = title !== '' && widthOf(title) <= space - used;
    if (item === undefined) return [hasColumn ? line + gap + paint(title, 'faint') : line];
    const isOwn = Boolean(message.text);
    const tone = isOwn ? this.#message?.tone?.(item) : 'faint';
    if (hasColumn && widthOf(text) <= space - used) line += gap + paint(text || '-', tone);
    else if (isOwn) addBelow(text, tone);
    return [line, ...below];
  }
}
