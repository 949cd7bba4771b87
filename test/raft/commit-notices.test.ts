// How soon a follower hears of a commit when no append could tell it (replication.ts, S2).

import { expect, test } from 'vitest';
import { asRequestId } from '../../raft/types.ts';
import { acceptOf, ackOf, type TestNode } from './node.ts';
import { a, b, established } from './three.ts';

/** The commit indexes that `b` was told by heartbeats. */
function told(node: TestNode): number[] {
  node.settle();
  return node.takeSent('heartbeatRequest').flatMap(({ to, commit }) => (to === b ? [commit] : []));
}

function commit(node: TestNode): number[] {
  node.propose('x');
  node.settle();
  for (const request of node.takeSent('appendRequest')) node.receive(acceptOf(request));
  return told(node);
}

/** A leader that has committed entry 5 within one tick, and has told of 3 and 4. */
function busy(): TestNode {
  const node = established({ config: { promptCommitsMax: 2 } });
  node.tick(1);
  expect([commit(node), commit(node), commit(node)]).toEqual([[3], [4], []]);
  return node;
}

test('the first commits of a tick are told at once, and the last one by the next tick', () => {
  const node = busy();
  node.tick(1);
  expect(told(node)).toEqual([5]);
  node.tick(1);
  expect(told(node)).toEqual([]);
});

test('a read on a follower does not wait for a tick, even if its entry reaches that follower late', () => {
  const node = busy();
  node.propose('x'.repeat(100_000)); // too large to be held back from the other follower
  node.settle();
  const appends = node.takeSent('appendRequest');
  for (const request of appends.filter(({ to }) => to !== b)) node.receive(acceptOf(request));
  node.receive({ kind: 'readRequest', from: b, to: a, term: node.status.term, requestId: asRequestId(1) });
  node.settle();
  for (const request of node.takeSent('heartbeatRequest')) node.receive(ackOf(request));
  node.settle();
  expect(node.takeSent('readResponse')).toMatchObject([{ to: b, index: 6 }]);
  for (const request of appends.filter(({ to }) => to === b)) node.receive(acceptOf(request));
  expect(told(node)).toEqual([6]);
});
