// Fits tables to narrow terminals by truncating or dropping columns, because wrapped rows are unreadable. `-o wide` and piped output have
// everything.

import type { Writable } from 'node:stream';
import { widthOf } from '../../views/text.ts';
import { isTerminal } from '../is-terminal.ts';

/** A column is not truncated below this width, or that of its title. */
const cutCellsMin = 24;
/** Between two columns, in cells. */
export const gapCells = 2;

export interface Fitting {
  /** Columns are dropped in descending order of this number. Absent: never dropped. */
  readonly leaves?: number | undefined;
  /** May be truncated, which happens before any column is dropped. */
  readonly isCut?: true;
}

/**
 * The width of each column on a terminal of `cells`; undefined for a dropped one. If those without `leaves` are too wide, the last
 * of them are dropped, too, but never the first.
 */
export function fitted(
  columns: readonly Fitting[],
  widths: readonly number[],
  { titles, cells }: { readonly titles: readonly number[]; readonly cells: number },
): readonly (number | undefined)[] {
  const least = widths.map((width, i) =>
    columns[i]?.isCut === true ? Math.min(width, Math.max(titles[i] ?? 0, cutCellsMin)) : width,
  );
  const kept = new Set<number>();
  const only = (all: readonly number[]): (number | undefined)[] =>
    all.map((width, i) => (kept.has(i) ? width : undefined));
  for (const i of [...widths.keys()].sort((a, b) => (columns[a]?.leaves ?? 0) - (columns[b]?.leaves ?? 0))) {
    kept.add(i);
    if (kept.size > 1 && total(only(least)) > cells) kept.delete(i);
  }
  const fit = only(widths);
  for (let over = total(fit) - cells; over > 0; over -= 1) {
    const widest = fit.reduce<number | undefined>((best, width, i) => {
      if (width === undefined || width <= (least[i] ?? 0)) return best;
      return best === undefined || width > (fit[best] ?? 0) ? i : best;
    }, undefined);
    if (widest === undefined) break;
    fit[widest] = (fit[widest] ?? 0) - 1;
  }
  return fit;
}

/** The width of all shown columns with their gaps. */
function total(widths: readonly (number | undefined)[]): number {
  const shown = widths.filter((width) => width !== undefined);
  return shown.reduce((sum, width) => sum + width + gapCells, -gapCells);
}

/** Breaks `text` between words, or between the given parts. A command in backticks, and `APP ./PATH`, stay on one line for pasting. */
export function wrapped(text: string | readonly string[], cells = Infinity, indent = 0): readonly string[] {
  const lines: string[] = [];
  for (const word of typeof text === 'string' ? (text.match(/(?:`[^`]*`|\S| (?=\.\/))+/g) ?? []) : text) {
    const longer = `${lines.at(-1)} ${word}`;
    if (lines.length > 0 && widthOf(longer) <= cells) lines[lines.length - 1] = longer;
    else lines.push(' '.repeat(indent) + word);
  }
  return lines;
}

/** Undefined if `stream` is not a terminal or reports no size. */
export function terminalSize(stream: Writable, side: 'columns' | 'rows'): number | undefined {
  if (!isTerminal(stream)) return undefined;
  const size: unknown = Reflect.get(stream, side);
  return typeof size === 'number' && size > 2 ? size : undefined;
}
