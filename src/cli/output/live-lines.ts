// Reports progress: in one line that is redrawn on a terminal, and as a list of steps elsewhere.
//
// L1. Output to a file or pipe has no control sequences, and has each step once, even if the work returns to it.
// L2. A terminal shows the step that has changed last. Only results and notes stay on the screen.
// L3. A quiet command leaves only notes and failures, and the steps at which a wait has ended.

import type { Writable } from 'node:stream';
import { clipped, printable } from '../../views/text.ts';
import { isTerminal } from '../is-terminal.ts';
import { type Paint, plain, type Tone } from './colour.ts';
import { terminalSize } from './fit.ts';

export interface LiveLine {
  /** A line replaces the previous one with the same key. */
  readonly key: string;
  readonly text: string;
  /** A second line, since a terminal cuts long ones. */
  readonly detail?: string | undefined;
  /** For `show`, a line with a tone is a result, and one without is a step. */
  readonly tone?: Tone | undefined;
}

/** For a terminal that reports no size. */
const columnsDefault = 80;
const rowsDefault = 24;
/** Printed lines that are remembered for L1. */
const printedMax = 10_000;

/** The number of steps in which to report an amount. Undefined on a terminal, which shows every change. */
export const progressSteps = (stream: Writable): number | undefined => (isTerminal(stream) ? undefined : 10);

export class LiveLines {
  readonly #stream: Writable;
  readonly #isTerminal: boolean;
  readonly #isQuiet: boolean;
  readonly #paint: Paint;
  readonly #printed = new Set<string>();
  /** The last text of each key. */
  readonly #texts = new Map<string, string>();
  /** The current steps, the one that has changed last first. */
  #steps: readonly LiveLine[] = [];
  /** The block at the bottom of the terminal, and its height. */
  #block: readonly LiveLine[] = [];
  #drawn = 0;

  /** `paint`: for a terminal; default: no colours. */
  constructor(stream: Writable, paint: Paint = plain, { isQuiet = false } = {}) {
    this.#isQuiet = isQuiet;
    this.#stream = stream;
    this.#paint = paint;
    this.#isTerminal = isTerminal(stream);
  }

  /** Takes the current state of all lines. */
  show(lines: readonly LiveLine[]): void {
    const changed = new Set(lines.filter(({ key, text }) => this.#texts.get(key) !== text));
    for (const line of lines) {
      this.#texts.set(line.key, line.text);
      if (this.#stays(line)) this.#print(line, changed.has(line));
    }
    const order = this.#steps.map(({ key }) => key);
    const rank = (line: LiveLine): number => (changed.has(line) ? -1 : order.indexOf(line.key));
    this.#steps = lines.filter(({ tone }) => tone === undefined).sort((a, b) => rank(a) - rank(b));
    if (!this.#isTerminal) return;
    const [latest, ...others] = this.#steps;
    const more = others.length === 0 ? '' : ` (and ${others.length} more)`;
    this.draw(
      latest === undefined ? [] : [{ ...latest, text: this.#fitted(latest.text, more.length) + more }],
    );
  }

  /** Leaves all current steps on the screen, for a wait that ends before the work. */
  expand(): void {
    if (this.#isTerminal) this.draw(this.#steps);
    else for (const step of this.#steps) this.#print(step, false);
  }

  /** Prints permanent lines above the progress. */
  note(text: string, tone?: Tone): void {
    const lines = text.split('\n').map(printable).join('\n');
    this.#stream.write(`${this.#erased()}${this.#isTerminal ? this.#paint(lines, tone) : lines}\n`);
    if (this.#isTerminal) this.draw(this.#block);
  }

  /** Replaces the block at the bottom of a terminal. */
  draw(block: readonly LiveLine[]): void {
    const rows = this.#size('rows', rowsDefault);
    const lines = block.flatMap(({ text, detail, tone }) =>
      [text, detail ?? []].flat().map((one) => this.#paint(this.#fitted(one), tone)),
    );
    const texts = lines.length < rows ? lines : lines.slice(0, rows - 2);
    if (texts.length < lines.length) texts.push(`... and ${lines.length - texts.length} more`);
    this.#stream.write(`${this.#erased()}${texts.map((text) => `${text}\n`).join('')}`);
    this.#block = block;
    this.#drawn = texts.length;
  }

  #stays({ tone }: LiveLine): boolean {
    if (this.#isQuiet) return tone !== undefined && tone !== 'good'; // L3
    return tone !== undefined || !this.#isTerminal;
  }

  /** L1. A result that has returned is news. */
  #print({ key, text, detail, tone }: LiveLine, hasChanged: boolean): void {
    if (this.#printed.size >= printedMax) this.#printed.clear();
    for (const one of [text, detail ?? []].flat()) {
      if (this.#printed.has(`${key}\n${one}`) && !(tone !== undefined && hasChanged)) continue;
      this.#printed.add(`${key}\n${one}`);
      this.note(this.#isTerminal ? this.#fitted(one) : printable(one), tone);
    }
  }

  #fitted(text: string, reserved = 0): string {
    return clipped(printable(text), this.#size('columns', columnsDefault) - 1 - reserved);
  }

  #size(side: 'columns' | 'rows', fallback: number): number {
    return terminalSize(this.#stream, side) ?? fallback;
  }

  /** The escape sequence that erases the block. */
  #erased(): string {
    const lines = this.#drawn;
    this.#drawn = 0;
    return lines === 0 ? '' : `\u001b[${lines}A\u001b[J`;
  }
}
