// The lines of a log view: the newest ones within a bound, and those of them that match the search and the chosen service.

import { withoutEscapes } from '../../src/lib/escapes.ts';
import type { LogLine } from '../../src/protocol/agent/logs.ts';
import { type Part, partsOf } from './colours.ts';

interface Bounds {
  readonly lines: number;
  readonly characters: number;
}

export class LogBuffer {
  readonly #bounds: Bounds;
  readonly #all: LogLine[] = [];
  #shown: LogLine[] = [];
  #pattern: RegExp | undefined;
  #source = '';
  #characters = 0;
  #dropped = 0;

  constructor(bounds: Bounds = { lines: 200_000, characters: 32_000_000 }) {
    this.#bounds = bounds;
  }

  get all(): readonly LogLine[] {
    return this.#all;
  }

  get shown(): readonly LogLine[] {
    return this.#shown;
  }

  /** Shown lines that were dropped so far: the view scrolls by as many to stay in place. */
  get dropped(): number {
    return this.#dropped;
  }

  add(line: LogLine): void {
    this.#all.push(line);
    this.#characters += line.line.length;
    if (this.#matches(line)) this.#shown.push(line);
    while (this.#all.length > this.#bounds.lines || this.#characters > this.#bounds.characters) this.#trim();
  }

  /** Shows only lines with `text`, in any case and any colour. In the log of an app, `source` may name one member. */
  search(text: string, source = ''): void {
    this.#source = source;
    const literal = text.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&');
    this.#pattern = text === '' ? undefined : new RegExp(literal, 'gi');
    this.#shown = this.#all.filter((line) => this.#matches(line));
  }

  split(text: string): readonly Part[] {
    return partsOf(text, this.#pattern);
  }

  #matches({ source, line }: LogLine): boolean {
    if (this.#source !== '' && source !== this.#source) return false;
    return this.#pattern === undefined || withoutEscapes(line).search(this.#pattern) >= 0;
  }

  /** Drops a tenth at once, since each removal moves the whole array. */
  #trim(): void {
    let shown = 0;
    for (const line of this.#all.splice(0, Math.ceil(this.#all.length / 10))) {
      this.#characters -= line.line.length;
      if (this.#shown[shown] === line) shown += 1;
    }
    this.#shown.splice(0, shown);
    this.#dropped += shown;
  }
}
