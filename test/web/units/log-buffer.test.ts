import { expect, test } from 'vitest';
import { LogBuffer } from '../../../web/logs/buffer.ts';

test.each([
  { lines: 4, characters: 1_000 },
  { lines: 1_000, characters: 12 },
])('a buffer of %j drops its oldest lines, also from the results of a search', (bounds) => {
  const buffer = new LogBuffer(bounds);
  buffer.search('A(');
  for (const line of ['a(1', 'b(2', 'a(3', 'b(4', 'a(5', 'b(6']) buffer.add({ index: 0, time: '', line });
  expect(buffer.all).toHaveLength(4);
  expect(buffer.shown.map(({ line }) => line)).toEqual(['a(3', 'a(5']);
  expect(buffer.dropped).toBe(1);
});
