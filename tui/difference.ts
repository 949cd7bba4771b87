// Computes the terminal output that turns one canvas into another, writing only changed cells.
//
// D1. The cursor is repositioned after every character that is not known to be narrow. If a terminal disagrees about a width, only that
//     cell is wrong, not the rest of the row.

import type { Canvas } from '../src/views/model/canvas.ts';
import type { Cell } from '../src/views/model/cells.ts';
import { type Colours, styleOf } from './theme.ts';

/** Characters that every terminal draws one cell wide. */
const narrow = /^[\x20-\x7e\u2500-\u259f·…→↑↓▾▸✓●]$/u;

/** The bytes for the step from `before` (undefined: an empty screen) to `after`, both of the same size. */
export function difference(before: Canvas | undefined, after: Canvas, colours: Colours): string {
  let output = '';
  let style = '';
  for (const [y, row] of after.rows.entries()) {
    const old = before?.rows[y];
    let at = -1;
    for (const [x, cell] of row.entries()) {
      if (cell.text === '' || isSame(old?.[x], cell, old?.[x + 1], row[x + 1])) continue;
      if (at !== x) output += `\u001b[${y + 1};${x + 1}H`;
      const wanted = styleOf(colours, cell.tone, cell.ground);
      if (wanted !== style) output += wanted;
      style = wanted;
      output += cell.text;
      at = narrow.test(cell.text) ? x + 1 : -1; // D1
    }
  }
  return output === '' ? '' : `${output}\u001b[0m`;
}

/** A wide character is the same only with its right half. */
function isSame(
  old: Cell | undefined,
  now: Cell,
  oldNext: Cell | undefined,
  next: Cell | undefined,
): boolean {
  if (old === undefined) return now.text === ' ' && now.ground === 'none';
  if (old.text !== now.text || old.tone !== now.tone || old.ground !== now.ground) return false;
  return (oldNext?.text === '') === (next?.text === '');
}
