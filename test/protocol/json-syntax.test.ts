import fc from 'fast-check';
import { expect, test } from 'vitest';
import { duplicateJsonKeys, firstSyntaxError } from '../../src/model/documents/json-syntax.ts';

test.each([
  ['', 1, 'column 1: value expected'],
  ['{"a":}', 1, 'column 6: value expected'],
  ['{\n  "a": 1\n  "b": 2\n}', 3, 'column 3: comma expected'],
  ['{"a": 1,}', 1, 'column 9: property name expected'],
  ['{"a": "x', 1, 'column 7: unexpected end of string'],
  ['// note\n1', 1, 'column 1: invalid comment token'],
])('%j stops being JSON at line %i, %s', (text, line, message) => {
  expect(firstSyntaxError(text)).toEqual({ path: '', line, message });
});

test('nesting that overflows the stack of the parser gives no position', () => {
  expect(firstSyntaxError('['.repeat(1_000_000))).toBeUndefined();
});

const isJson = (text: string): boolean => {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
};

test('what JSON.parse takes has no fault, and nothing else', () => {
  const pieces = [
    '{',
    '}',
    '[',
    ']',
    ',',
    ':',
    '"a"',
    '"\\n"',
    '"',
    '\\',
    '1',
    '-',
    '0',
    '.5',
    'e3',
    'true',
    'null',
    ' ',
    '\n',
  ];
  const jumble = fc.array(fc.constantFrom(...pieces), { maxLength: 12 }).map((parts) => parts.join(''));
  const spoiled = fc
    .tuple(fc.json(), fc.nat(), fc.constantFrom('', ',', '"', '}', ']', '\n', '0'))
    .map(
      ([text, at, put]) =>
        text.slice(0, at % (text.length + 1)) + put + text.slice((at % (text.length + 1)) + 1),
    );
  fc.assert(
    fc.property(fc.oneof(fc.json(), jumble, spoiled), (text) => {
      expect(firstSyntaxError(text) === undefined).toBe(isJson(text));
    }),
    { numRuns: 3_000 },
  );
});

test.each([
  ['{"a":1,"a":2}', [['a', 1]]],
  ['{"a":1,\n"b":{"a":1},\n"\\u0061":2}', [['a', 3]]],
  [
    '[{"a":1},{"a":2,"a":3,"a":4}]',
    [
      ['a', 1],
      ['a', 1],
    ],
  ],
  ['{"a":"a","b":["a","a"],"c":{"a":1},"{":1,"}":"\\\"","x\\\\":"{"}', []],
  ['"a"', []],
])('keys that stand twice in one object of %s are found', (text, found) => {
  expect(duplicateJsonKeys(text).map(({ path, line }) => [path, line])).toEqual(found);
});

test('no key of what JSON.stringify writes stands twice', () => {
  fc.assert(fc.property(fc.json(), (text) => duplicateJsonKeys(text).length === 0));
});
