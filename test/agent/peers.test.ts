// When an agent tries which peer next: the waits, without waiting.

import { expect, test } from 'vitest';
import { agentLimits } from '../../agent/limits.ts';
import { PeerBook } from '../../agent/session/peers.ts';
import { Prng } from '../../src/lib/prng.ts';
import { temporaryDirectory } from './rig.ts';

const leader = 'http://127.0.0.1:6060';
const follower = 'http://127.0.0.1:6061';

function bookOf(...configured: string[]): PeerBook {
  const directory = temporaryDirectory();
  return new PeerBook({
    configured,
    directory,
    mayLeaveMachine: () => false,
    prng: new Prng(1),
    log: () => {},
  });
}

/** The waits of `count` tries in which `leader` refuses and `follower` names it. */
function waits(book: PeerBook, count: number): number[] {
  return Array.from({ length: count }, () =>
    book.take().url === leader ? book.refused() : book.redirected(leader, [leader, follower]),
  );
}

test('an agent that the leader refuses comes back less and less often, whatever followers say', () => {
  const all = waits(bookOf(follower, leader), 60).filter((delayMs) => delayMs > 0);
  expect(all.at(-1)).toBeGreaterThanOrEqual(agentLimits.agentRetryMaxMs / 2);
});

test('an agent that is welcomed and cannot stay comes back less and less often, wherever its leader stands in turn', () => {
  for (const book of [bookOf(follower, leader), bookOf(leader, follower), bookOf(leader)]) {
    const all = Array.from({ length: 60 }, () => {
      if (book.take().url === follower) return book.redirected(leader, []);
      book.welcomed([]);
      return book.failed();
    }).filter((delayMs) => delayMs > 0);
    expect(all.at(-1)).toBeGreaterThanOrEqual(agentLimits.agentRetryMaxMs / 2);
  }
});

test('two peers that name each other do not catch an agent: it waits between rounds', () => {
  const book = bookOf(follower, leader);
  const all = Array.from({ length: 60 }, () =>
    book.redirected(book.take().url === leader ? follower : leader, []),
  );
  expect(all.filter((delayMs) => delayMs > 0).length).toBeGreaterThanOrEqual(5);
});

test('peers that were removed, and name themselves first, do not keep an agent from the one that leads', () => {
  const other = 'http://127.0.0.1:6062';
  const book = bookOf(other, follower, leader);
  const asked = Array.from({ length: 9 }, () => {
    const { url } = book.take();
    book.redirected(null, url === follower ? [follower, leader] : [other, follower, leader]);
    return url;
  });
  expect(asked.filter((url) => url === leader)).toHaveLength(3);
});

test('only a leader makes an agent forget a peer: one that was removed or wiped knows the founders alone', () => {
  const book = bookOf(follower);
  book.take();
  book.welcomed([leader]);
  book.served();
  book.failed();
  book.redirected(null, [follower]);
  expect(book.urls).toContain(leader);
  book.welcomed([follower]);
  expect(book.urls).not.toContain(leader);
});

test('while nobody leads, an agent whose peers answer stays near', () => {
  const book = bookOf(follower, leader);
  const all = Array.from({ length: 60 }, () => {
    book.take();
    return book.redirected(null, []);
  });
  expect(Math.max(...all)).toBeLessThanOrEqual(agentLimits.agentRetryAnsweredMaxMs);
  expect(all.at(-1)).toBeGreaterThan(0);
});

test('an agent that cannot reach the leader asks the peer that names it to relay, once', () => {
  const book = bookOf(leader, follower);
  expect(book.take()).toEqual({ url: leader, relay: false });
  expect(book.failed()).toBe(0);
  expect(book.take()).toEqual({ url: follower, relay: false });
  expect(book.redirected(leader, [])).toBe(0);
  expect(book.take()).toEqual({ url: follower, relay: true });
  expect(book.redirected(leader, [])).toBeGreaterThan(0); // it could not, either
  expect(book.take()).toEqual({ url: leader, relay: false });
});

test('an agent that reached no peer at all asks for no relay afterwards', () => {
  const book = bookOf(follower, leader);
  for (const url of [follower, leader]) {
    expect(book.take().url).toBe(url);
    book.failed();
  }
  expect(book.take().url).toBe(follower);
  book.redirected(leader, []);
  expect(book.take()).toEqual({ url: leader, relay: false });
});

test('an agent asks for no relay to a peer that started late and then won the election', () => {
  const book = bookOf(leader, follower);
  book.take();
  book.failed();
  for (const url of [follower, leader]) {
    expect(book.take().url).toBe(url);
    book.redirected(null, []);
  }
  expect(book.take().url).toBe(follower);
  book.redirected(leader, []);
  expect(book.take()).toEqual({ url: leader, relay: false });
});

test('an agent that no peer answers tries addresses that were found, and keeps those that the leader names', () => {
  const book = bookOf(leader, follower);
  const moved = 'http://127.0.0.1:7001';
  book.found(moved);
  expect([book.isLost, book.take().url, book.failed()]).toEqual([false, leader, 0]); // not yet needed
  book.take();
  book.failed();
  expect(book.isLost).toBe(true);
  for (const url of ['nonsense', 'http://192.0.2.1:6060', leader, moved]) book.found(url);
  expect([1, 2, 3].map(() => (book.failed(), book.take().url))).toEqual([moved, leader, follower]);
  book.welcomed([moved]);
  expect(book.isLost).toBe(false);
});

test('an agent looks for other addresses after two peers that do not answer, and stops once one does', () => {
  const book = bookOf(...[1, 2, 3, 4, 5].map((port) => `http://127.0.0.1:${port}`));
  const lost = [1, 2].map(() => (book.take(), book.failed(), book.isLost));
  expect(lost).toEqual([false, true]);
  book.take();
  book.redirected(null, []);
  expect(book.isLost).toBe(false);
});
