// What a group sends to whom, and when.

import { expect, test } from 'vitest';
import {
  haveCopiesStopped,
  nextCopyDueMs,
  isCopiedRegularly,
  planCopy,
} from '../../../agent/volumes/replication/schedule.ts';
import { OrionError } from '../../../src/lib/errors.ts';
import type { GroupOrder } from '../../../src/protocol/agent/volume-orders.ts';

const volume = { epoch: 1, keepBeforeRollout: 1 };
const group: GroupOrder = {
  owner: 'pi-1',
  volumes: [
    { ...volume, name: 'db', uid: 'a', isCopied: true, exclude: ['cache'] },
    { ...volume, name: 'thumbnails', uid: 'b', isCopied: false, exclude: [] },
  ],
  holders: ['pi-2', 'pi-3'].map((node) => ({ node, address: node, port: 9_060 })),
  everySeconds: 60,
  pauseSeconds: 5,
  megabytesPerSecond: 50,
  copyTasks: [],
};

const moving = (step: 'preparing' | 'stopping'): GroupOrder => ({
  ...group,
  volumes: group.volumes.map((one) => ({
    ...one,
    operation: { id: 'm', kind: 'move', to: 'pi-3', step, since: '' },
  })),
});

test('a move sends its target also what copies leave out, and no regular copy delays its last one', () => {
  expect(planCopy(group)).toMatchObject({
    volumes: [{ name: 'db', exclude: ['cache'] }],
    holders: group.holders,
  });
  expect(planCopy(moving('preparing'))).toMatchObject({
    volumes: [{ name: 'db', exclude: [] }, { name: 'thumbnails' }],
    holders: [{ node: 'pi-3' }],
  });
  expect([group, moving('preparing'), moving('stopping')].map(isCopiedRegularly)).toEqual([
    true,
    true,
    false,
  ]);
});

const last = {
  beganMs: 1_000,
  endedMs: 3_000,
  costMs: 0,
  failures: 0,
  isEmpty: false,
  tried: ['pi-2', 'pi-3'],
};

test.each([
  ['after the interval', {}, 61_000],
  ['soon while the volumes are empty', { isEmpty: true }, 6_000],
  ['later after a long pause', { costMs: 2_000 }, 101_000],
  ['soon after a failure', { failures: 2 }, 5_000],
  ['after the interval at the latest', { failures: 20 }, 63_000],
  ['much later after a pause that was given up', { failures: 1, costMs: 5_000 }, 251_000],
  ['at once for a new holder', { tried: ['pi-2'] }, 1_000],
])('the next copy is due %s', (_, attempt, dueMs) => {
  expect(nextCopyDueMs(group, { ...last, ...attempt })).toBe(dueMs);
});

test('copies have stopped at once for a file that cannot be copied, and otherwise when failures last', () => {
  const [large, away] = [new OrionError('TOO_LARGE', ''), new OrionError('UNREACHABLE', '')];
  expect([
    haveCopiesStopped(large, 0),
    haveCopiesStopped(away, 7_000),
    haveCopiesStopped(away, 31_000),
  ]).toEqual([true, false, true]);
});
