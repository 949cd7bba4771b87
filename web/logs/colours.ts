// Splits a log line by its ANSI colours and by the matches of a search. Every colour becomes the nearest one of the theme,
// which is readable in light and dark. Backgrounds and all other escape sequences are dropped.

import { withoutEscapes } from '../../src/lib/escapes.ts';

export interface Part {
  readonly text: string;
  /** CSS classes. */
  readonly style: string;
  readonly isMatch: boolean;
}

interface Pen {
  colour: string;
  weight: string;
}

// oxlint-disable-next-line no-control-regex
const graphics = /\u001b\[([\d;]*)m/;
/** By the bits red, green and blue. Black and white would vanish on one of the themes. */
const colours = ['dim', 'bad', 'good', 'warn', 'accent', 'log-magenta', 'log-cyan', ''];
const weights: Readonly<Record<number, string>> = { 1: 'strong', 2: 'dim', 22: '' };
/** Bounds the elements of one row. The rest of a line keeps the last colour. */
const changesMax = 200;

/** `pattern` is global, and is matched against the text without its escape sequences. */
export function partsOf(line: string, pattern: RegExp | undefined): readonly Part[] {
  const runs = runsOf(line);
  const plain = runs.map(({ text }) => text).join('');
  // A position is in a match if an odd number of edges is at or before it.
  const edges = [...(pattern === undefined ? [] : plain.matchAll(pattern))].flatMap(({ index, 0: text }) => [
    index,
    index + text.length,
  ]);
  const parts: Part[] = [];
  let [at, passed] = [0, 0];
  for (const { text, style } of runs) {
    for (const end = at + text.length; at < end;) {
      while ((edges[passed] ?? Infinity) <= at) passed += 1;
      const next = Math.min(end, edges[passed] ?? end);
      parts.push({ text: plain.slice(at, next), style, isMatch: passed % 2 === 1 });
      at = next;
    }
  }
  return parts;
}

function runsOf(line: string): readonly Omit<Part, 'isMatch'>[] {
  const pen: Pen = { colour: '', weight: '' };
  const runs: { text: string; readonly style: string }[] = [];
  for (const [at, piece] of line.split(graphics).entries()) {
    const last = runs[changesMax];
    if (at % 2 === 1) apply(pen, piece.split(';').map(Number));
    else if (last !== undefined) last.text += withoutEscapes(piece);
    else runs.push({ text: withoutEscapes(piece), style: `${pen.weight} ${pen.colour}`.trim() });
  }
  return runs;
}

/** ECMA-48, 8.3.117. */
function apply(pen: Pen, codes: number[]): void {
  for (let code = codes.shift(); code !== undefined; code = codes.shift()) {
    const extended = code === 38 || code === 48 ? codes.splice(0, codes[0] === 5 ? 2 : 4) : [];
    pen.weight = code === 0 ? '' : (weights[code] ?? pen.weight);
    if (code === 0 || code === 39) pen.colour = '';
    else if (code === 38) pen.colour = colours[bitsOf(extended)] ?? '';
    else if ([3, 9].includes(Math.floor(code / 10))) pen.colour = colours[code % 10] ?? '';
  }
}

/** Of `5;INDEX` in the palette of xterm, or of `2;RED;GREEN;BLUE`. */
function bitsOf([form, ...values]: readonly number[]): number {
  const [index = 7] = values;
  if (form === 5 && index < 16) return index % 8;
  if (form === 5 && index >= 232) return 0;
  const channels = form === 5 ? [36, 6, 1].map((unit) => Math.floor((index - 16) / unit) % 6) : values;
  const middle = (Math.max(...channels) + Math.min(...channels)) / 2;
  return channels.reduce((bits, value, at) => (value > middle ? bits + 2 ** at : bits), 0);
}
