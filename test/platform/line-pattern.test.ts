// Expressions of users against lines: the same answer as JavaScript's own, but never after more than a moment.

import { expect, test } from 'vitest';
import { Prng } from '../../src/lib/prng.ts';
import { compilePattern } from '../../src/platform/logging/line-pattern.ts';

const matches = (source: string, line: string, ignoreCase = false): boolean =>
  compilePattern(source, ignoreCase)(line);

test('it finds what JavaScript finds, for expressions and lines of all kinds', () => {
  const prng = new Prng(7);
  const pick = (items: readonly string[]): string => items[Math.floor(prng.fraction() * items.length)] ?? '';
  const units = [
    'a',
    'b',
    'B',
    'é',
    '_',
    '.',
    String.raw`\d`,
    String.raw`\w`,
    String.raw`\S`,
    '[ab-]',
    '[^a1]',
    '[a-c\\s]',
  ];
  const asserts = ['^', '$', String.raw`\b`, String.raw`\B`];
  const expression = (depth: number): string => {
    const items = Array.from({ length: 1 + Math.floor(prng.fraction() * 3) }, () => {
      if (prng.fraction() < 0.15) return pick(asserts);
      const isGroup = depth > 0 && prng.fraction() < 0.4;
      const item = isGroup ? `${pick(['(', '(?:', '(?<n>'])}${expression(depth - 1)})` : pick(units);
      return (
        item.replace('<n>', `<n${Math.floor(prng.fraction() * 1e9)}>`) +
        pick(['', '', '*', '+', '?', '+?', '{2}', '{1,2}', '{0,}'])
      );
    });
    return items.join(pick(['', '', '|']));
  };
  const answers = { true: 0, false: 0 };
  for (let i = 0; i < 1_000; i += 1) {
    const source = expression(2);
    const ignoreCase = prng.fraction() < 0.3;
    const own = compilePattern(source, ignoreCase);
    const theirs = new RegExp(source, ignoreCase ? 'i' : '');
    for (let j = 0; j < 5; j += 1) {
      const length = Math.floor(prng.fraction() * 8);
      const line = Array.from({ length }, () =>
        pick(['a', 'b', 'A', 'B', 'c', '1', ' ', '-', '_', 'é', 'É', '\t']),
      ).join('');
      expect(own(line), `/${source}/ on "${line}"`).toBe(theirs.test(line));
      answers[`${theirs.test(line)}`] += 1;
    }
  }
  expect(Math.min(answers.true, answers.false)).toBeGreaterThan(500);
});

test('an expression that takes other engines years is answered', () => {
  expect(matches('^(a+)+$', `${'a'.repeat(16_000)}!`)).toBe(false);
  expect(matches('(.*a){20}b', 'a'.repeat(16_000))).toBe(false);
});

const randomLine = (prng: Prng, length: number): string =>
  Array.from({ length }, () => 'aac '.charAt(prng.fraction() * 4)).join('');

test('long lines are answered although each unit leads to a new state', () => {
  const prng = new Prng(1);
  const pattern = compilePattern('a.{900}b', false);
  for (let i = 0; i < 1; i += 1) {
    const line = `${randomLine(prng, 16_384)}b`;
    expect(pattern(line)).toBe(line.at(-902) === 'a');
  }
});

test.each([String.raw`\ba.{70}\Bb$`, 'a(a|c| ){40}b', 'c.{50,51}(ac)*b'])(
  '/%s/ finds what JavaScript finds in long lines',
  (source) => {
    const prng = new Prng(2);
    const pattern = compilePattern(source, false);
    const lines = Array.from({ length: 30 }, () => `${randomLine(prng, 500)}b`);
    const expected = lines.map((line) => new RegExp(source).test(line));
    expect(lines.map((line) => pattern(line))).toEqual(expected);
    expect(new Set(expected).size).toBe(2);
  },
);

test('syntax that RE2 reads differently keeps its JavaScript meaning', () => {
  const sources = String.raw`^.$ \s [^\S] [] [^] [\b] \u00e9 \é [[:alpha:]] ^a{01}$ a{,1} (?<$>a) \ud83d\ude00`;
  const lines = ['', 'a', 'a]', 'a{,1}', '\r', '\v', '\u00a0', '\b', 'é', '\u2028', 'x😀'];
  for (const source of sources.split(' '))
    for (const line of lines)
      expect(matches(source, line), `/${source}/ on "${line}"`).toBe(new RegExp(source).test(line));
});

test('a count with nothing to repeat is text', () => {
  expect(matches('a|{2}b', '{2}b')).toBe(true);
});

test.each([
  ['a(b', 'missing closing )'],
  ['a)', 'unexpected )'],
  ['*a', 'repetition operator'],
  ['[a', 'missing closing ]'],
  ['[b-a]', 'range'],
  [String.raw`(a)\1`, 'backreferences'],
  ['a(?=b)', 'lookahead'],
  [String.raw`\q`, 'unknown escape'],
  ['(a{1000}){1000}', 'too large'],
  [`(${'a'.repeat(980)}){1000}`, 'too large'],
  ['a{1000}b{1000}', 'too large'],
])('%s is refused: %s', (source, message) => {
  expect(() => matches(source, '')).toThrow(message);
});

test('ranges that take long to fold are refused, and \\S needs no folding', () => {
  const wide = '[\\u0100-\\uffff]'.repeat(2);
  expect(compilePattern(wide, false)('日本')).toBe(true);
  expect(() => compilePattern(wide, true)).toThrow('too large');
  const words = compilePattern(`^k${'\\S'.repeat(400)}[^\\S]$`, true);
  expect([words(`K${'É'.repeat(400)} `), words(`K${'É'.repeat(399)}  `)]).toEqual([true, false]);
});
