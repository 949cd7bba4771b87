import { expect, test } from 'vitest';
import { withLineEndsOf } from '../../src/lib/line-ends.ts';

test.each(['', 'a\nb', 'a\r\nb\r\n', 'a\r\na\na\rb\r\n\r\n\n'])(
  'the untouched text %j keeps its bytes',
  (text) => {
    expect(withLineEndsOf(text, text.replaceAll(/\r\n?/g, '\n'))).toBe(text);
  },
);

test.each([
  ['a\r\nb\r\n', 'a\nnew\nb\nlast', 'a\r\nnew\r\nb\r\nlast'],
  ['a\r\nb\nc\n', 'new\na\nc\n', 'new\na\r\nc\n'],
  ['a\r\nb', 'a\nb\n', 'a\r\nb\r\n'],
])('a new line in %j gets the usual end', (original, edited, expected) => {
  expect(withLineEndsOf(original, edited)).toBe(expected);
});
