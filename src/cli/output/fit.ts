// Fits tables to narrow terminals by truncating or dropping columns, because wrapped rows are unreadable. `-o wide` and piped output have
// everything.

import type { Writable } from 'node:stream';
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

/** The width of each column on a terminal of `cells`; undefined for a dropped one. */
export function fitted(
  columns: readonly Fitting[],
  widths: readonly number[],
  { titles, cells }: { readonly titles: readonly number[]; readonly cells: number },
): readonly (number | undefined)[] {
  const fit: (number | undefined)[] = [...widths];
  const least = widths.map((width, i) =>
    columns[i]?.isCut === true ? Math.min(width, Math.max(titles[i] ?? 0, cutCellsMin)) : width,
  );
  const leaving = columns
    .flatMap(({ leaves }, i) => (leaves === undefined ? [] : [{ leaves, i }]))
    .toSorted((a, b) => b.leaves - a.leaves);
  for (const { i } of leaving) {
    if (total(fit.map((width, at) => (width === undefined ? undefined : least[at]))) <= cells) break;
    fit[i] = undefined;
  }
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

/** Undefined if `stream` is not a terminal or reports no size. */
export function terminalSize(stream: Writable, side: 'columns' | 'rows'): number | undefined {
  if (!isTerminal(stream)) return undefined;
  const size: unknown = Reflect.get(stream, side);
  return typeof size === 'number' && size > 2 ? size : undefined;
}
