// Where members are reached: what they say themselves, and what the configuration says.

import { expect, test } from 'vitest';
import { AddressBook } from '../../src/server/peer/membership/address-book.ts';
import type { HeardPlace } from '../../src/server/peer/membership/saved-places.ts';
import { member } from '../raft/node.ts';
import { noPlaces } from './no-places.ts';

const b = member('b');
const at = (host: string): { api: string; raft: string } => ({ api: `http://${host}:1`, raft: `${host}:2` });

test('the last word of a member counts, until the configuration gives it another address', () => {
  const book = new AddressBook(noPlaces);
  expect(book.current(b)).toBe(b);
  book.hear(b, at('new'));
  expect(book.current(b)).toEqual({ ...b, ...at('new') });
  const moved = { ...b, ...at('newer') };
  expect(book.current(moved)).toBe(moved);
  book.hear(moved, at('newest'));
  expect(book.current(moved)).toEqual({ ...b, ...at('newest') });
});

test('a member that returns to an earlier address is found there, whatever the configuration says by then', () => {
  const book = new AddressBook(noPlaces);
  book.hear(b, at('new'));
  const moved = { ...b, ...at('newer') };
  book.hear(moved, at('new'));
  expect(book.current(moved)).toEqual({ ...b, ...at('new') });
  const returned = { ...b, ...at('new') };
  book.hear(returned, at('new'));
  expect(book.current(moved)).toBe(moved);
});

test('the book has only what differs from the configuration, and outlives its peer', () => {
  const saved: (readonly HeardPlace[])[] = [];
  const book = new AddressBook({ places: [], save: (places) => void saved.push(places) });
  book.hear(b, b);
  book.hear(b, at('new'));
  book.hear(b, at('new'));
  expect(saved).toEqual([[{ storeId: b.storeId, ...at('new'), insteadOf: { api: b.api, raft: b.raft } }]]);
  const [places = []] = saved;
  expect(new AddressBook({ ...noPlaces, places }).current(b)).toEqual({ ...b, ...at('new') });
  book.hear(b, b);
  expect(saved.at(-1)).toEqual([]);
});

test.each([
  { api: 'nowhere', raft: 'b:2' },
  { api: 'http://b:1', raft: 'b' },
  { api: 'http://b:1', raft: 'b:0' },
])('an address that nobody can reach is ignored: %o', (said) => {
  const book = new AddressBook(noPlaces);
  book.hear(b, said);
  expect(book.current(b)).toBe(b);
});
