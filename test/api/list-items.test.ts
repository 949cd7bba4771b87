// Which JSON of listed objects is kept, and for how long.

import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { ListItems } from '../../src/server/api/resources/list-items.ts';

const bounds = { listKeptBytesMax: 2_500, listKeptMs: 1_000 };
const large = (): object => ({ data: 'x'.repeat(1_000) });

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test('an object is serialised once, and another version of it anew', () => {
  const items = new ListItems(bounds);
  const object = { name: 'a', data: 'ä' };
  expect(items.bytesOf(object)).toBe(items.bytesOf(object));
  expect(items.bytesOf(object).toString()).toBe(',{"name":"a","data":"ä"}');
  expect(items.bytesOf({ ...object, data: 'b' }).toString()).toBe(',{"name":"a","data":"b"}');
});

test('a full cache takes no more until its time is over', () => {
  const items = new ListItems(bounds);
  const isKept = (object: object): boolean => Object.is(items.bytesOf(object), items.bytesOf(object));
  const objects = [large(), large(), large()];
  expect(objects.map(isKept)).toEqual([true, true, false]);
  vi.advanceTimersByTime(bounds.listKeptMs);
  expect(vi.getTimerCount()).toBe(0);
  expect(objects.toReversed().map(isKept)).toEqual([true, true, false]);
});
