// How a leader puts the end of a call into words.

import { expect, test } from 'vitest';
import { OrionError } from '../../src/lib/errors.ts';
import type { Core } from '../../src/server/peer/core.ts';
import { LeaderCalls } from '../../src/server/peer/leader-calls.ts';
import { LeadershipTracker } from '../../src/server/peer/leadership-tracker.ts';
import { parsePeerMessage } from '../../src/server/transport/wire.ts';
import { FakeClock } from '../lib/fake-clock.ts';

test('however much there is to say of a failure, it fits a message: one that does not would end the link', async () => {
  const clock = new FakeClock();
  const leaderCalls = new LeaderCalls({
    clock,
    leadership: new LeadershipTracker(clock),
    core: () => ({}) as Core,
    route: () => ({ kind: 'here' }),
    perform: () => Promise.reject(new OrionError('NOT_FOUND', `it has ${'pi-3, '.repeat(1_000)}`)),
    noLeader: () => new OrionError('NO_LEADER', ''),
  });
  const answer = await leaderCalls.perform({ kind: 'stats' });
  expect(answer).toMatchObject({ kind: 'failed', code: 'NOT_FOUND' });
  const message = { kind: 'callAnswer', requestId: 1, answer };
  expect(parsePeerMessage(message)).toBeDefined();
});
