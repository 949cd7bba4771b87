// When a follower that commits do not need is sent its entries (replication.ts, S3).

import { expect, test } from 'vitest';
import { asRequestId } from '../../raft/types.ts';
import { acceptOf, ackOf, type TestNode } from './node.ts';
import { a, type AppendRequest, b, c, established } from './three.ts';

const indexesTo = (to: typeof b, appends: readonly AppendRequest[]): number[][] =>
  appends.filter((one) => one.to === to).map(({ entries }) => entries.map(({ index }) => index));

function sent(node: TestNode): AppendRequest[] {
  node.settle();
  return node.takeSent('appendRequest');
}

/** A write that `b` acknowledges first. Answers what `c` was sent. */
function write(node: TestNode, text = 'x'): number[][] {
  node.propose(text);
  const appends = sent(node);
  for (const request of appends.filter(({ to }) => to === b)) node.receive(acceptOf(request));
  expect(node.status.commit).toBe(node.status.lastIndex);
  return indexesTo(c, appends);
}

/** A leader that has committed entry 6 within one tick, and holds back 5 and 6 from `c`. */
function busy(): TestNode {
  const node = established({ config: { promptCommitsMax: 2 } });
  node.tick(1);
  expect([write(node), write(node), write(node), write(node)]).toEqual([[[3]], [[4]], [], []]);
  return node;
}

test('the next tick sends all that has gathered in one message', () => {
  const node = busy();
  node.tick(1);
  expect(indexesTo(c, sent(node))).toEqual([[5, 6]]);
});

test('if the faster follower stalls, the other one commits after the next tick and is then sent everything at once', () => {
  const node = busy();
  node.propose('x');
  expect(indexesTo(c, sent(node))).toEqual([]);
  node.tick(1);
  for (let index = 7; index < 12; index += 1) {
    for (const request of sent(node).filter(({ to }) => to === c)) node.receive(acceptOf(request));
    expect(node.status.commit).toBe(index);
    node.propose('x');
  }
});

test('large entries do not wait until they have left the memory', () => {
  expect(write(busy(), 'x'.repeat(100_000))).toEqual([[5, 6, 7]]);
});

test('a read on that follower does not wait for a tick', () => {
  const node = busy();
  node.takeSent();
  node.receive({ kind: 'readRequest', from: c, to: a, term: node.status.term, requestId: asRequestId(1) });
  node.settle();
  for (const request of node.takeSent('heartbeatRequest')) node.receive(ackOf(request));
  expect(indexesTo(c, sent(node))).toEqual([[5, 6]]);
});

test('a transfer of leadership to that follower does not wait for a tick', () => {
  const node = busy();
  node.step({ kind: 'transfer', requestId: asRequestId(1), to: c });
  expect(indexesTo(c, sent(node))).toEqual([[5, 6]]);
});
