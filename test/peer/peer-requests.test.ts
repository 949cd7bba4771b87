// Requests between peers over a link: which answers count, and the outcome without one.

import { expect, test } from 'vitest';
import { asStoreId } from '../../raft/types.ts';
import { type PeerRequestOutcome, PeerRequests } from '../../src/server/peer/peer-requests.ts';
import type { CallReply, PeerMessage } from '../../src/server/peer/ports.ts';
import { FakeClock } from '../lib/fake-clock.ts';

const leader = asStoreId('leader');
const other = asStoreId('other');
const withinMs = 1_000;
const waitingMax = 4;
/** Of the first request of the second run. */
const firstId = 2 * 2 ** 32 + 1;

function setUp(linked = true): {
  clock: FakeClock;
  requests: PeerRequests<CallReply>;
  sent: PeerMessage[];
  outcomes: PeerRequestOutcome<CallReply>[];
  ask: () => void;
} {
  const clock = new FakeClock();
  const sent: PeerMessage[] = [];
  const outcomes: PeerRequestOutcome<CallReply>[] = [];
  const requests = new PeerRequests<CallReply>({
    clock,
    waitingMax,
    incarnation: 2,
    send: (_to, message) => linked && sent.push(message) > 0,
  });
  const message = (requestId: number): PeerMessage => ({
    kind: 'callAnswer',
    requestId,
    answer: { kind: 'refused' },
  });
  const ask = (): void =>
    void requests.ask({ to: leader, message, withinMs }).then((outcome) => outcomes.push(outcome));
  return { clock, requests, sent, outcomes, ask };
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test('only the peer that was asked can answer a request, and only once', async () => {
  const { requests, sent, outcomes, ask } = setUp();
  ask();
  expect(sent).toMatchObject([{ requestId: firstId }]);
  requests.onResponse(other, firstId, { kind: 'done', value: 0 });
  requests.onResponse(leader, firstId, { kind: 'done', value: 1 });
  requests.onResponse(leader, firstId, { kind: 'unknown' });
  await turn();
  expect(outcomes).toEqual([{ kind: 'answered', answer: { kind: 'done', value: 1 } }]);
});

test('an answer to a request of an earlier run settles no request of this one', async () => {
  const { requests, outcomes, ask } = setUp();
  ask();
  requests.onResponse(leader, 1 * 2 ** 32 + 1, { kind: 'done', value: 0 });
  await turn();
  expect(outcomes).toEqual([]);
});

test('a request that could not be queued had no effect', async () => {
  const { outcomes, ask } = setUp(false);
  ask();
  await turn();
  expect(outcomes).toEqual([{ kind: 'unsent', reason: 'NO_LINK' }]);
});

test('the outcome of a request is unknown when the link goes down, its time is up, or the peer stops', async () => {
  const { clock, requests, outcomes, ask } = setUp();
  ask();
  requests.onLinkDown(other);
  await turn();
  expect(outcomes).toEqual([]);
  requests.onLinkDown(leader);
  ask();
  clock.advance(withinMs);
  ask();
  requests.abandon();
  await turn();
  expect(outcomes).toEqual([{ kind: 'unknown' }, { kind: 'unknown' }, { kind: 'unknown' }]);
  expect(clock.timers).toBe(0);
});

test('beyond the bound a request is refused, and not sent', async () => {
  const { sent, outcomes, ask } = setUp();
  for (let i = 0; i <= waitingMax; i += 1) ask();
  await turn();
  expect(sent).toHaveLength(waitingMax);
  expect(outcomes).toEqual([{ kind: 'unsent', reason: 'FULL' }]);
});
