// Matches a user's regular expression in time linear in the length of the line, with re2js. The syntax is JavaScript's, without
// backreferences and lookaround; this file translates what RE2 spells or defines differently.

import { createRequire } from 'node:module';
import type * as Re2 from 're2js';
import { OrionError } from '../../lib/errors.ts';

/** Bounds the work for each character of a line. */
const instructionsMax = 1_300;
/** re2js folds the case of a range one code point at a time, so ranges bound the time to compile. */
const foldedCodePointsMax = 70_000;
const tooLarge = 'too large; use fewer repetitions and smaller ranges';

/** Throws `MALFORMED` for an expression that is invalid, unsupported or too large. */
export function compilePattern(source: string, ignoreCase: boolean): (line: string) => boolean {
  // Loaded on first use, because most processes never see an expression.
  const { RE2JS, RE2JSSyntaxException } = createRequire(import.meta.url)('re2js') as typeof Re2;
  try {
    // Checked before compiling, which blocks the event loop for as long as the expression asks.
    if (expandedSize(source) > instructionsMax || (ignoreCase && rangeWidths(source) > foldedCodePointsMax)) {
      throw new SyntaxError(tooLarge);
    }
    const pattern = RE2JS.compile(translate(source), ignoreCase ? RE2JS.CASE_INSENSITIVE : 0);
    if (pattern.programSize() > instructionsMax) throw new SyntaxError(tooLarge);
    return (line) => pattern.test(line);
  } catch (error) {
    if (!(error instanceof SyntaxError || error instanceof RE2JSSyntaxException)) throw error;
    const reason = error instanceof RE2JSSyntaxException ? error.getDescription() : error.message;
    throw new OrionError('MALFORMED', `Invalid regular expression /${source}/: ${reason}.`);
  }
}

/** One character or escape. An escaped surrogate pair is one character. */
const atom = String.raw`\\u[dD][89abAB][\da-fA-F]{2}\\u[dD][c-fC-F][\da-fA-F]{2}|\\u[\da-fA-F]{4}|\\x[\da-fA-F]{2}|\\.?|.`;
const token = new RegExp(
  String.raw`\[(\^?)((?:\\.|[^\\\]])*)\]|\((?:\?(?::|<[A-Za-z_$][\w$]*>)?)?|\{\d{1,4}(?:,\d{0,4})?\}|${atom}`,
  'gsu',
);
const setItem = new RegExp(`(${atom})(?:-(${atom}))?`, 'gsu');

const anyCharacter = String.raw`\x00-\x{10ffff}`;
/** As members of a set. RE2's own `\s` covers only ASCII. */
const classes: ReadonlyMap<string, string> = new Map([
  ...['\\d', '\\D', '\\w', '\\W'].map((name) => [name, name] as const),
  ['\\s', String.raw`\t-\r \xa0\x{1680}\x{2000}-\x{200a}\x{2028}\x{2029}\x{202f}\x{205f}\x{3000}\x{feff}`],
  [
    '\\S',
    String.raw`\x00-\x08\x0e-\x1f!-\x9f\xa1-\x{167f}\x{1681}-\x{1fff}\x{200b}-\x{2027}\x{202a}-\x{202e}` +
      String.raw`\x{2030}-\x{205e}\x{2060}-\x{2fff}\x{3001}-\x{fefe}\x{ff00}-\x{10ffff}`,
  ],
]);
const controls: Readonly<Record<string, string>> = {
  b: '\b',
  t: '\t',
  n: '\n',
  v: '\v',
  f: '\f',
  r: '\r',
  0: '\0',
};

function translate(source: string): string {
  let previous = '(';
  return source.replaceAll(token, (text, negation: string | undefined, members: string | undefined) => {
    const beginsAlternative = /^[(|]/.test(previous);
    previous = text;
    if (members === '') return negation === '' ? `[^${anyCharacter}]` : `[${anyCharacter}]`;
    if (members !== undefined) return translateSet(negation ?? '', members);
    if (text === '(?') throw new SyntaxError('lookahead, lookbehind and flags are not supported');
    if (text.startsWith('(')) return '(?:';
    if (text === '[') throw new SyntaxError('missing closing ]');
    if (text === '.') return String.raw`[^\n\r\x{2028}\x{2029}]`;
    if (/^\{\d/.test(text) && beginsAlternative) return `\\${text}`; // nothing to repeat, so it is text
    if (/^\{\d/.test(text)) return text.replaceAll(/\d+/g, (count) => String(Number(count)));
    if (/^(?:[$^*+?|)]|\\[bB])$/.test(text)) return text;
    return classes.has(text) ? translateSet('', text) : literal(text);
  });
}

function translateSet(negation: string, members: string): string {
  const set = `[${negation}${members.replaceAll(setItem, translateSetItem)}]`;
  const hasAllLetters = [...members.matchAll(setItem)].some(([item]) => item === '\\S');
  return hasAllLetters ? `(?-i:${set})` : set; // folding would change nothing, and take long
}

function translateSetItem(text: string, from: string, to: string | undefined): string {
  if (to === undefined) return classes.get(from) ?? literal(from);
  if (classes.has(from) || classes.has(to)) throw new SyntaxError(`invalid character class range ${text}`);
  return `${literal(from)}-${literal(to)}`;
}

/** The number of characters and sets once all counted repetitions are written out. */
function expandedSize(source: string): number {
  const outer: number[] = [];
  let [size, last] = [0, 0];
  for (const [text] of source.matchAll(token)) {
    if (text.startsWith('(')) {
      outer.push(size);
      [size, last] = [0, 0];
    } else if (text === ')') {
      [size, last] = [size + (outer.pop() ?? 0), Math.max(size, 1)];
    } else if (/^\{\d/.test(text)) {
      const count = Math.max(1, ...(text.match(/\d+/g) ?? []).map(Number));
      [size, last] = [size + last * (count - 1), last * count];
    } else if (!/^[*+?]$/.test(text)) {
      [size, last] = [size + 1, 1];
    }
  }
  return outer.reduce((sum, part) => sum + part, size);
}

/** The number of code points in all ranges of sets. */
function rangeWidths(source: string): number {
  let sum = 0;
  for (const [, , members = ''] of source.matchAll(token)) {
    for (const [, from = '', to] of members.matchAll(setItem)) {
      if (to !== undefined) sum += Math.max(0, codePointOf(to) - codePointOf(from));
    }
  }
  return sum;
}

const codePointOf = (text: string): number => (classes.has(text) ? 0 : (unescaped(text).codePointAt(0) ?? 0));

const literal = (text: string): string => `\\x{${unescaped(text).codePointAt(0)?.toString(16)}}`;

function unescaped(text: string): string {
  if (!text.startsWith('\\')) return text;
  if (/^\\[ux]./.test(text))
    return text.replaceAll(/\\.(\w+)/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
  const character = text.slice(1);
  if (character === '') throw new SyntaxError('trailing backslash');
  if (/[1-9k]/.test(character)) throw new SyntaxError('backreferences are not supported');
  if (!/[\da-zA-Z]/.test(character)) return character;
  const control = controls[character];
  if (control === undefined) throw new SyntaxError(`unknown escape ${text}`);
  return control;
}
