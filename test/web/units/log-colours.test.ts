import { expect, test } from 'vitest';
import { LogBuffer } from '../../../web/logs/buffer.ts';
import { partsOf } from '../../../web/logs/colours.ts';

test.each([
  ['\x1b[31ma\x1b[0mb', ['bad a', ' b']],
  ['\x1b[1;92ma\x1b[22mb\x1b[39mc', ['strong good a', 'good b', ' c']],
  ['\x1b[38;5;196ma\x1b[38;5;244mb\x1b[38;2;0;200;210mc', ['bad a', 'dim b', 'log-cyan c']],
  ['\x1b[48;5;31ma\x1b[48;2;1;31;32;33mb', [' a', 'warn b']],
  ['\x1b[2K\x1b]0;title\x07\x1b[35ma\x1b(B\x1b[mb', ['log-magenta a', ' b']],
])('%j has the colours of the theme, and no escapes', (line, parts) => {
  expect(partsOf(line, undefined).map(({ style, text }) => `${style} ${text}`)).toEqual(parts);
});

test('a search finds and marks a text across colours, and never the codes', () => {
  const buffer = new LogBuffer();
  const line = 'a disk \x1b[31mFULL now\x1b[0m, disk fulldisk full';
  buffer.add({ index: 0, time: '', line });
  buffer.search('31m');
  expect(buffer.shown).toEqual([]);
  buffer.search('disk full');
  expect(buffer.shown).toHaveLength(1);
  const marked = buffer.split(line).map(({ text, isMatch }) => (isMatch ? `[${text}]` : text));
  expect(marked.join('')).toBe('a [disk ][FULL] now, [disk full][disk full]');
});

test('a line with any number of colours has a bounded number of parts, and all its text', () => {
  const parts = partsOf('\x1b[31ma\x1b[32mb'.repeat(1_000), undefined);
  expect(parts.length).toBeLessThanOrEqual(201);
  expect(parts.map(({ text }) => text).join('')).toBe('ab'.repeat(1_000));
});
