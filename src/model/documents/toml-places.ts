// Finds where each value of valid TOML is written. The parser reports positions only for syntax errors.

import { parse } from 'smol-toml';

type Path = readonly PropertyKey[];

/** A string or a comment. Triple quotes come first, so that they win. */
export const tomlText = /"""(?:\\[^]|[^\\])*?"{3,5}|'''[^]*?'{3,5}|"(?:\\.|[^"\\\n])*"|'[^'\n]*'|#[^\n]*/;

const token = new RegExp(`${tomlText.source}|[[\\]{}=,\\n]|[^[\\]{}=,\\n"'#]+`, 'g');

/** The parts of a key as it is written: bare, quoted or dotted. */
export function tomlKeys(written: string): readonly string[] {
  const keys: string[] = [];
  for (let value: unknown = parse(`${written.trim()} = 0`); typeof value === 'object' && value !== null;) {
    const [[key, next] = ['', undefined]] = Object.entries(value);
    keys.push(key);
    value = next;
  }
  return keys;
}

interface Place {
  /** From 1. */
  readonly line: number;
  readonly children: Map<PropertyKey, Place>;
  /** The text of a number, boolean or date. */
  written?: string;
}

export class TomlPlaces {
  readonly #root: Place = { line: 1, children: new Map() };
  /** The next token is last. */
  readonly #tokens: { readonly text: string; readonly line: number }[] = [];

  constructor(source: string) {
    let line = 1;
    for (const [found] of source.matchAll(token)) {
      const text = found.trim();
      if (text !== '' && !text.startsWith('#')) this.#tokens.push({ text, line });
      line += found.split('\n').length - 1;
    }
    this.#tokens.reverse();
    for (let table = this.#root; this.#tokens.length > 0;) {
      if (this.#skip('[')) table = this.#header();
      else this.#value(this.#key(table, '='));
    }
  }

  /** The line of the deepest part of `path` that the text has; undefined if it has none. */
  lineOf(path: Path): number | undefined {
    return this.#along(path).at(-1)?.line;
  }

  writtenAt(path: Path): string | undefined {
    return this.#along(path)[path.length - 1]?.written;
  }

  #along(path: Path): readonly Place[] {
    const places: Place[] = [];
    for (const key of path) {
      const next = (places.at(-1) ?? this.#root).children.get(key);
      if (next === undefined) break;
      places.push(next);
    }
    return places;
  }

  #header(): Place {
    const isList = this.#skip('[');
    const named = this.#key(this.#root, ']');
    if (!isList) return named;
    const item = this.#child(named, named.children.size);
    this.#skip(']');
    return item;
  }

  /** Reads a key up to the token `end`. A list of tables on its way stands for its last table. */
  #key(parent: Place, end: string): Place {
    let written = '';
    while (this.#isBefore(end)) written += this.#tokens.pop()?.text ?? '';
    let place = parent;
    for (const key of tomlKeys(written))
      place = this.#child(place.children.get(place.children.size - 1) ?? place, key);
    this.#skip(end);
    return place;
  }

  #value(place: Place): void {
    const text = this.#tokens.pop()?.text ?? '';
    if (text !== '[' && text !== '{') {
      if (!/^["']/.test(text)) place.written = text;
      return;
    }
    const end = text === '[' ? ']' : '}';
    while (this.#isBefore(end)) {
      this.#value(text === '[' ? this.#child(place, place.children.size) : this.#key(place, '='));
      this.#skip(',');
    }
    this.#skip(end);
  }

  /** A new child gets the line of the next token. */
  #child({ children, line }: Place, key: PropertyKey): Place {
    const child = children.get(key) ?? { line: this.#tokens.at(-1)?.line ?? line, children: new Map() };
    children.set(key, child);
    return child;
  }

  #isBefore(end: string): boolean {
    return (this.#tokens.at(-1)?.text ?? end) !== end;
  }

  #skip(text: string): boolean {
    return this.#tokens.at(-1)?.text === text && this.#tokens.pop() !== undefined;
  }
}
