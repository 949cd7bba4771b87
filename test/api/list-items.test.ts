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
  expect(items.encode(object)).toBe(items.encode(object));
  expect(items.encode(object).toString()).toBe(',{"name":"a","data":"ä"}');
  expect(items.encode({ ...object, data: 'b' }).toString()).toBe(',{"name":"a","data":"b"}');
});

test('a full cache takes no more until its time is over', () => {
  const items = new ListItems(bounds);
  const isKept = (object: object): boolean => Object.is(items.encode(object), items.encode(object));
  const objects = [large(), large(), large()];
  expect(objects.map(isKept)).toEqual([true, true, false]);
  vi.advanceTimersByTime(bounds.listKeptMs);
  expect(vi.getTimerCount()).toBe(0);
  expect(objects.toReversed().map(isKept)).toEqual([true, true, false]);
});
