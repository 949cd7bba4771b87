// Which texts are kept for the watchers of a selection.

import { expect, test } from 'vitest';
import { type TextsOfFeed, WatchText, WatchTexts } from '../../src/server/api/watch/texts.ts';

const text = (chars: number): WatchText =>
  new WatchText({ event: 'bookmark', id: '1', data: { resourceVersion: 'x'.repeat(chars) } });

function setUp(): { kept: WatchTexts; a: TextsOfFeed; b: TextsOfFeed } {
  const bounds = { watchTextsBytesMax: 10_000 };
  return { kept: new WatchTexts(bounds), a: new Map(), b: new Map() };
}

const keys = (...feeds: readonly TextsOfFeed[]): number[][] => feeds.map((feed) => Array.from(feed.keys()));

test('all texts are dropped when those of all selections together take too many bytes', () => {
  const { kept, a, b } = setUp();
  for (const index of [1, 2]) kept.keep(a, index, text(1_000));
  kept.keep(b, 1, text(1_000));
  expect(keys(a, b)).toEqual([[1, 2], [1]]);
  kept.keep(b, 2, text(4_000));
  expect(keys(a, b)).toEqual([[1, 2], [1]]); // too large by itself
  kept.keep(b, 2, text(1_000));
  expect(keys(a, b)).toEqual([[], [2]]);
});

test('changes of which nothing is selected take room, too', () => {
  const { kept, a } = setUp();
  for (let index = 1; index <= 1_000; index += 1) kept.keep(a, index, undefined);
  expect(a.has(1_000)).toBe(true);
  expect(a.size).toBeLessThan(100);
});

test('the room of cleared texts is there for others', () => {
  const { kept, a, b } = setUp();
  for (const index of [1, 2]) kept.keep(a, index, text(1_000));
  kept.clear();
  for (const index of [1, 2, 3]) kept.keep(b, index, text(1_000));
  expect(keys(a, b)).toEqual([[], [1, 2, 3]]);
});
