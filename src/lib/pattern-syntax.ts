// Regular expressions as JavaScript writes them, without the parts that take unbounded time: references back to a group, and conditions on
// the text before or after.

import { OrionError } from './errors.ts';

/** UTF-16 units from one to another, both included. */
export type Range = readonly [number, number];

export type Assertion = 'start' | 'end' | 'boundary' | 'noBoundary';

export type PatternNode =
  /** One unit out of these. */
  | { readonly kind: 'unit'; readonly ranges: readonly Range[] }
  | { readonly kind: 'assert'; readonly what: Assertion }
  | { readonly kind: 'sequence'; readonly items: readonly PatternNode[] }
  | { readonly kind: 'choice'; readonly options: readonly PatternNode[] }
  | { readonly kind: 'repeat'; readonly item: PatternNode; readonly min: number; readonly max: number };

const last = 0xff_ff;
const digits: readonly Range[] = [[48, 57]];
export const wordUnits: readonly Range[] = [
  [48, 57],
  [65, 90],
  [95, 95],
  [97, 122],
];
const spaces: readonly Range[] = [
  [9, 13],
  [32, 32],
  [0xa0, 0xa0],
  [0x16_80, 0x16_80],
  [0x20_00, 0x20_0a],
  [0x20_28, 0x20_29],
  [0x20_2f, 0x20_2f],
  [0x20_5f, 0x20_5f],
  [0x30_00, 0x30_00],
  [0xfe_ff, 0xfe_ff],
];
const lineEnds: readonly Range[] = [
  [10, 10],
  [13, 13],
  [0x20_28, 0x20_29],
];
const controls: Readonly<Record<string, number>> = { t: 9, n: 10, v: 11, f: 12, r: 13, 0: 0 };
const classes: Readonly<Record<string, readonly Range[]>> = {
  d: digits,
  D: except(digits),
  w: wordUnits,
  W: except(wordUnits),
  s: spaces,
  S: except(spaces),
};

/** Beyond this letters have no other case that counts. */
const caseMax = 0x5_2f;

/** Throws MALFORMED, with the place. */
export function parsePattern(source: string, ignoreCase: boolean): PatternNode {
  return new Parser(source, ignoreCase).parse();
}

class Parser {
  readonly #source: string;
  readonly #ignoreCase: boolean;
  #at = 0;

  constructor(source: string, ignoreCase: boolean) {
    this.#source = source;
    this.#ignoreCase = ignoreCase;
  }

  parse(): PatternNode {
    const node = this.#choice();
    if (this.#at < this.#source.length) throw this.#wrong('a ")" without its "("');
    return node;
  }

  #choice(): PatternNode {
    const options = [this.#sequence()];
    while (this.#take('|')) options.push(this.#sequence());
    return options.length === 1 && options[0] !== undefined ? options[0] : { kind: 'choice', options };
  }

  #sequence(): PatternNode {
    const items: PatternNode[] = [];
    while (this.#at < this.#source.length && !/[|)]/.test(this.#next)) items.push(this.#repeated());
    return { kind: 'sequence', items };
  }

  #repeated(): PatternNode {
    const item = this.#item();
    const counts = this.#counts();
    if (counts === undefined) return item;
    if (item.kind === 'assert') throw this.#wrong('nothing that could be repeated');
    this.#take('?'); // As few as possible or as many: it is found either way.
    if (this.#counts() !== undefined) throw this.#wrong('nothing that could be repeated');
    return { kind: 'repeat', item, ...counts };
  }

  #counts(): { readonly min: number; readonly max: number } | undefined {
    if (this.#take('*')) return { min: 0, max: Number.POSITIVE_INFINITY };
    if (this.#take('+')) return { min: 1, max: Number.POSITIVE_INFINITY };
    if (this.#take('?')) return { min: 0, max: 1 };
    const braces = /^\{(\d{1,4})(,(\d{0,4}))?\}/.exec(this.#source.slice(this.#at, this.#at + 12));
    if (braces === null) return undefined;
    const [text, least, comma, most] = braces;
    const min = Number(least);
    const max = comma === undefined ? min : most === '' ? Number.POSITIVE_INFINITY : Number(most);
    if (max < min) throw this.#wrong('a range that is upside down');
    this.#at += text.length;
    return { min, max };
  }

  #item(): PatternNode {
    const char = this.#next;
    this.#at += 1;
    if (char === '^') return { kind: 'assert', what: 'start' };
    if (char === '$') return { kind: 'assert', what: 'end' };
    if (char === '.') return { kind: 'unit', ranges: except(lineEnds) };
    if (char === '(') return this.#group();
    if (char === '[') return this.#set();
    if (/[*+?]/.test(char)) throw this.#wrong('nothing that could be repeated', 1);
    if (char !== '\\') return this.#unit([unitOf(char)]);
    if (this.#take('b')) return { kind: 'assert', what: 'boundary' };
    if (this.#take('B')) return { kind: 'assert', what: 'noBoundary' };
    return this.#unit(this.#escaped());
  }

  #group(): PatternNode {
    if (this.#take('?')) {
      const opening = /^(:|<[A-Za-z_$][\w$]*>)/.exec(this.#source.slice(this.#at));
      if (opening === null) throw this.#wrong('a condition on what stands before or after');
      this.#at += opening[0].length;
    }
    const node = this.#choice();
    if (!this.#take(')')) throw this.#wrong('a "(" without its ")"');
    return node;
  }

  #set(): PatternNode {
    const isExcept = this.#take('^');
    const ranges: Range[] = [];
    while (!this.#take(']')) {
      const from = this.#setItem();
      const isRange = this.#next === '-' && this.#source[this.#at + 1] !== ']';
      if (!isRange) {
        ranges.push(...from);
        continue;
      }
      this.#at += 1;
      const [first, to] = [single(from), single(this.#setItem())];
      if (first === undefined || to === undefined || to < first) throw this.#wrong('no range within "[]"');
      ranges.push([first, to]);
    }
    const cased = this.#cased(ranges);
    return { kind: 'unit', ranges: isExcept ? except(cased) : cased };
  }

  #setItem(): readonly Range[] {
    const char = this.#next;
    if (char === '') throw this.#wrong('a "[" without its "]"');
    this.#at += 1;
    if (char !== '\\') return [unitOf(char)];
    return this.#take('b') ? [[8, 8]] : this.#escaped();
  }

  /** Behind the backslash. */
  #escaped(): readonly Range[] {
    const char = this.#next;
    if (char === '') throw this.#wrong('nothing after the last "\\"');
    if (/[1-9k]/.test(char)) throw this.#wrong('a reference back to a group');
    this.#at += 1;
    const known = Object.hasOwn(classes, char) ? classes[char] : undefined;
    if (known !== undefined) return known;
    const control = Object.hasOwn(controls, char) ? controls[char] : undefined;
    if (control !== undefined) return [[control, control]];
    const hex = { x: /^[\da-f]{2}/i, u: /^[\da-f]{4}/i }[char]?.exec(this.#source.slice(this.#at));
    if (hex !== undefined && hex !== null) {
      this.#at += hex[0].length;
      return [[Number.parseInt(hex[0], 16), Number.parseInt(hex[0], 16)]];
    }
    if (/[a-z\d]/i.test(char)) throw this.#wrong(`"\\${char}", which means nothing here`, 2);
    return [unitOf(char)];
  }

  #unit(ranges: readonly Range[]): PatternNode {
    return { kind: 'unit', ranges: this.#cased(ranges) };
  }

  #cased(ranges: readonly Range[]): readonly Range[] {
    if (!this.#ignoreCase) return ranges;
    const others: Range[] = [];
    for (const [from, to] of ranges) {
      for (let unit = from; unit <= Math.min(to, caseMax); unit += 1) {
        const char = String.fromCharCode(unit);
        for (const other of [char.toLowerCase(), char.toUpperCase()]) {
          if (other !== char && other.length === 1) others.push(unitOf(other));
        }
      }
    }
    return except(except([...ranges, ...others])); // Neighbours become one range.
  }

  get #next(): string {
    return this.#source[this.#at] ?? '';
  }

  #take(char: string): boolean {
    if (this.#next !== char) return false;
    this.#at += 1;
    return true;
  }

  #wrong(what: string, back = 0): OrionError {
    const place = `character ${this.#at - back + 1}`;
    return new OrionError(
      'MALFORMED',
      `The expression /${this.#source}/ has ${what} at ${place}: change it.`,
    );
  }
}

function unitOf(char: string): Range {
  const unit = char.charCodeAt(0);
  return [unit, unit];
}

/** The unit that these ranges are, if they are one. */
function single(ranges: readonly Range[]): number | undefined {
  const [range, ...others] = ranges;
  return range !== undefined && others.length === 0 && range[0] === range[1] ? range[0] : undefined;
}

function except(ranges: readonly Range[]): readonly Range[] {
  const left: Range[] = [];
  let from = 0;
  for (const [first, to] of ranges.toSorted((a, b) => a[0] - b[0])) {
    if (first > from) left.push([from, first - 1]);
    from = Math.max(from, to + 1);
  }
  return from > last ? left : [...left, [from, last]];
}
