// The lines of a log view: the newest ones within a bound, and those of them that match the search.

import type { LogLine } from '../../src/protocol/agent/logs.ts';

interface Bounds {
  readonly lines: number;
  readonly characters: number;
}

export class LogBuffer {
  readonly #bounds: Bounds;
  readonly #all: LogLine[] = [];
  #shown: LogLine[] = [];
  #pattern: RegExp | undefined;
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

  /** Shows only lines with `text`, in any case. */
  search(text: string): void {
    const literal = text.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&');
    this.#pattern = text === '' ? undefined : new RegExp(`(${literal})`, 'i');
    this.#shown = this.#all.filter((line) => this.#matches(line));
  }

  /** `text` in parts; every second one matches the search. */
  split(text: string): readonly string[] {
    return this.#pattern === undefined ? [text] : text.split(this.#pattern);
  }

  #matches({ line }: LogLine): boolean {
    return this.#pattern?.test(line) ?? true;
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
