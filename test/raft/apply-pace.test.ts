// When a follower applies what is committed (raft/apply-pace.ts).

import { expect, test } from 'vitest';
import { asIndex, asTerm, type Entry } from '../../raft/types.ts';
import { TestNode } from './node.ts';
import { a, append, b, names } from './three.ts';

/** `count` more entries arrive, with the commit of those before them, or of all. */
function receive(node: TestNode, count: number, commits: 'earlier' | 'all' = 'all'): void {
  const last = node.status.lastIndex;
  const entries = Array.from({ length: count }, (_, at): Entry => {
    return { index: asIndex(last + 1 + at), term: asTerm(2), time: 0, payload: { kind: 'noop' } };
  });
  const previous = { index: last, term: last === 1 ? 1 : 2 };
  node.receive(append(2, previous, entries, commits === 'all' ? last + count : last));
}

function applied(node: TestNode): number {
  node.settle();
  return node.status.applied;
}

/** It has applied entries 1 to 3 at once, and holds entry 4 back. */
function busy(): TestNode {
  const node = new TestNode('a', { names, config: { promptCommitsMax: 3, applyingMax: 4 } });
  node.settle();
  node.tick(1);
  for (const expected of [2, 3, 3]) {
    receive(node, 1);
    expect(applied(node)).toBe(expected);
  }
  return node;
}

test('the first entries of a tick are applied at once, and further ones at the next tick', () => {
  const node = busy();
  receive(node, 2);
  expect(applied(node)).toBe(3);
  node.tick(1);
  expect(applied(node)).toBe(6);
});

test('a whole portion is applied without a tick, but only behind the acknowledgement', () => {
  const node = busy();
  receive(node, 3, 'earlier');
  node.settle();
  receive(node, 1, 'earlier');
  expect(node.take().apply).toEqual([]);
  node.persist();
  const { messages, apply } = node.take();
  expect(messages).toMatchObject([{ outcome: { kind: 'accepted', match: 8 } }]);
  expect(apply.map(({ index }) => index)).toEqual([4, 5, 6, 7]);
});

test('a read does not wait for a tick', () => {
  const node = busy();
  node.read(1);
  node.settle();
  for (const { requestId } of node.takeSent('readRequest'))
    node.receive({ kind: 'readResponse', from: b, to: a, term: asTerm(2), requestId, index: asIndex(4) });
  expect(applied(node)).toBe(4);
});
