// Where a large group is kept before a rollout, while the leader names no keeper.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { copierLimits } from '../../../agent/volumes/copier/limits.ts';
import { keepForRollout } from '../../../agent/volumes/replication/rollout-data.ts';
import { OrionError } from '../../../src/lib/errors.ts';
import type { GroupOrder } from '../../../src/protocol/agent/volume-orders.ts';
import { temporaryDirectory } from '../rig.ts';

const volume = { name: 'photos', uid: 'uid' };
const unreported = { node: 'n2', address: '127.0.0.1' };

async function keep(holders: GroupOrder['holders'], settings: object = {}) {
  const [data, directory] = [temporaryDirectory(), temporaryDirectory()];
  fs.writeFileSync(join(data, 'library'), '');
  fs.truncateSync(join(data, 'library'), copierLimits.affordableBytes + 1);
  const order = { volumes: [{ ...volume, isCopied: true, ...settings }], holders, keepers: [] };
  const askKeepers = vi.fn<() => Promise<void>>().mockResolvedValue();
  const { local = [volume], onHolders = [] } = await keepForRollout(
    { volumes: [volume], directory, rollout: '', since: '', shiftMs: 0, stage: 'final' },
    {
      order: order as unknown as GroupOrder,
      signal: new AbortController().signal,
      dataOf: () => data,
      copyLocally: async () => ({ time: '' }),
      draftLocally: async () => {},
      askKeepers,
    },
  );
  return { isKept: local.length + onHolders.length > 0, hasWaited: askKeepers.mock.calls.length > 0 };
}

test('it is kept although its holder has not reported to a new leader yet', async () => {
  expect(await keep([unreported])).toMatchObject({ isKept: true });
});

test('it waits neither for a holder that cannot keep it, nor if it gets a local copy', async () => {
  expect(await keep([{ ...unreported, port: 7_000 }])).toMatchObject({ hasWaited: false });
  expect(await keep([unreported], { isKeepRequired: true })).toEqual({ isKept: true, hasWaited: false });
});

test('a database is kept although the disk is too full for the library next to it', async () => {
  const db = { name: 'db', uid: 'db' };
  const data = { db: temporaryDirectory(), photos: temporaryDirectory() };
  const { bsize, bavail } = fs.statfsSync(data.photos);
  fs.writeFileSync(join(data.photos, 'library'), '');
  fs.truncateSync(join(data.photos, 'library'), bsize * bavail);
  const { local, skipped } = await keepForRollout(
    {
      volumes: [volume, db],
      directory: temporaryDirectory(),
      rollout: '',
      since: '',
      shiftMs: 0,
      stage: 'final',
    },
    {
      order: {
        volumes: [db, { ...volume, isKeepRequired: true }],
        holders: [],
        keepers: [],
      } as unknown as GroupOrder,
      signal: new AbortController().signal,
      dataOf: ({ name }) => (name === 'db' ? data.db : data.photos),
      copyLocally: (some) =>
        some.includes(volume)
          ? Promise.reject(new OrionError('DISK_FULL', 'full'))
          : Promise.resolve({ time: '' }),
      draftLocally: async () => {},
      askKeepers: async () => {},
    },
  );
  expect([local, skipped]).toEqual([[db], { volumes: [volume], reason: 'full' }]);
});

test.each([
  [copierLimits.smallBytes + 1, [['db', 'photos']]],
  [copierLimits.affordableBytes + 1, [['db']]],
])('next to a volume of %i bytes without copies, the local copies are %j', async (bytes, expected) => {
  const db = { name: 'db', uid: 'db' };
  const data = { db: temporaryDirectory(), photos: temporaryDirectory() };
  fs.writeFileSync(join(data.photos, 'library'), '');
  fs.truncateSync(join(data.photos, 'library'), bytes);
  const volumes = [
    { ...db, isCopied: true },
    { ...volume, isCopied: false },
  ];
  const copied: string[][] = [];
  const { onHolders } = await keepForRollout(
    {
      volumes: [db, volume],
      directory: temporaryDirectory(),
      rollout: '',
      since: '',
      shiftMs: 0,
      stage: 'final',
    },
    {
      order: { volumes, holders: [], keepers: ['n2'] } as unknown as GroupOrder,
      signal: new AbortController().signal,
      dataOf: ({ name }) => (name === 'db' ? data.db : data.photos),
      copyLocally: async (some) => (copied.push(some.map(({ name }) => name)), { time: '' }),
      draftLocally: async () => {},
      askKeepers: async () => {},
    },
  );
  expect([onHolders, copied]).toEqual([[db], expected]);
});
