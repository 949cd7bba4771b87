// Progress lines: redrawn in place on a terminal, and printed once per change elsewhere.
//
// L1. Output to a file or pipe has no control sequences, and never repeats the last line of a key.

import type { Writable } from 'node:stream';
import { clipped, printable } from '../../views/text.ts';
import { isTerminal } from '../is-terminal.ts';
import { type Paint, plain, type Tone } from './colour.ts';
import { terminalSize } from './fit.ts';

export interface LiveLine {
  /** A line replaces the previous one with the same key. */
  readonly key: string;
  readonly text: string;
  readonly tone?: Tone | undefined;
}

/** For a terminal that reports no size. */
const columnsDefault = 80;
const rowsDefault = 24;

/** The number of steps in which to report an amount. Undefined on a terminal, which shows every change. */
export const progressSteps = (stream: Writable): number | undefined => (isTerminal(stream) ? undefined : 10);

export class LiveLines {
  readonly #stream: Writable;
  readonly #isTerminal: boolean;
  readonly #paint: Paint;
  readonly #reported = new Map<string, string>();
  /** The block at the bottom of the terminal, and its height. */
  #block: readonly LiveLine[] = [];
  #drawn = 0;

  /** `paint`: for a terminal; default: no colours. */
  constructor(stream: Writable, paint: Paint = plain) {
    this.#stream = stream;
    this.#paint = paint;
    this.#isTerminal = isTerminal(stream);
  }

  /** Shows the current state of all lines. */
  show(lines: readonly LiveLine[]): void {
    if (this.#isTerminal) return this.#draw(lines);
    for (const { key, text } of lines) {
      if (this.#reported.get(key) === text) continue;
      this.#reported.set(key, text);
      this.#stream.write(`${printable(text)}\n`);
    }
  }

  /** Prints permanent lines above the block. */
  note(text: string): void {
    this.#stream.write(`${this.#erased()}${text.split('\n').map(printable).join('\n')}\n`);
    if (this.#isTerminal) this.#draw(this.#block);
  }

  #draw(lines: readonly LiveLine[]): void {
    const columns = terminalSize(this.#stream, 'columns') ?? columnsDefault;
    const rows = terminalSize(this.#stream, 'rows') ?? rowsDefault;
    const shown = lines.length < rows ? lines : lines.slice(0, rows - 2);
    const texts = shown.map(({ text, tone }) => this.#paint(clipped(printable(text), columns - 1), tone));
    if (shown.length < lines.length) texts.push(`... and ${lines.length - shown.length} more`);
    this.#stream.write(`${this.#erased()}${texts.map((text) => `${text}\n`).join('')}`);
    this.#block = lines;
    this.#drawn = texts.length;
  }

  /** The escape sequence that erases the block. */
  #erased(): string {
    const lines = this.#drawn;
    this.#drawn = 0;
    return lines === 0 ? '' : `\u001b[${lines}A\u001b[J`;
  }
}
