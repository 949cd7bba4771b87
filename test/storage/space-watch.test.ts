// A disk that fills: its log says so while writes still succeed, and says when there is room again.

import { expect, test } from 'vitest';
import { asIndex } from '../../raft/types.ts';
import { limits } from '../../src/lib/limits.ts';
import type { LogStore, Space } from '../../src/server/peer/ports.ts';
import { storageLimits } from '../../src/server/storage/limits.ts';
import { FakeClock } from '../lib/fake-clock.ts';
import { command, persistOf } from './log-fixtures.ts';
import { openOn } from './log-model.ts';
import { SimDisk } from './sim-disk.ts';

const MiB = 1024 * 1024;

/** Lets what was asked of the disk be answered. */
const settled = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));

async function watched(
  capacity: number,
  pieces = 0,
): Promise<{
  disk: SimDisk;
  log: LogStore;
  clock: FakeClock;
  said: Space[];
}> {
  const [disk, clock, said] = [new SimDisk(), new FakeClock(), [] as Space[]];
  disk.capacity = capacity;
  let left = pieces;
  const releaseReserve = (): boolean => {
    if (left === 0) return false;
    left -= 1;
    disk.capacity += 1_024;
    return true;
  };
  const log = await openOn(disk, 1, { clock, segmentBytesMax: 64 * MiB, releaseReserve });
  log.onSpace((space) => said.push(space));
  await settled();
  return { disk, log, clock, said };
}

test('a log says that the disk is full before a write fails, and once', async () => {
  const { log, said, clock } = await watched(storageLimits.diskFullBytes + 4 * MiB);
  expect(said).toEqual([]);
  expect(log.stats().free).toBeGreaterThan(storageLimits.diskFullBytes);
  for (let index = 1; index <= 6; index += 1) {
    await log.persist(persistOf({ entries: [command(index, { bytes: MiB })] }));
    await settled();
    expect(said.length).toBe(index < 4 ? 0 : 1);
  }
  clock.advance(limits.diskLookMs * 3);
  await settled();
  expect(said).toEqual(['full']);
  await log.persist(persistOf({ entries: [command(7)] })); // from the reserve
  await log.close();
});

test('what others write counts, too, and room is told of once there is plenty', async () => {
  const { disk, log, said, clock } = await watched(1024 * MiB);
  const look = async (free: number): Promise<void> => {
    disk.capacity = 0;
    disk.capacity = free - (await disk.freeBytes());
    clock.advance(limits.diskLookMs);
    await settled();
  };
  await look(storageLimits.diskFullBytes - 1);
  expect(said).toEqual(['full']);
  await look(storageLimits.diskRoomBytes - 1);
  expect(said).toEqual(['full']);
  await look(storageLimits.diskRoomBytes);
  expect(said).toEqual(['full', 'free']);
  expect(log.stats().free).toBe(storageLimits.diskRoomBytes);
  await log.close();
});

test('a disk that is full from the start is told of at once', async () => {
  const { log, said } = await watched(storageLimits.diskFullBytes / 2);
  expect(said).toEqual(['full']);
  await log.close();
});

test('who listens anew hears that the disk is full, and the one before hears nothing more', async () => {
  const { disk, log, said, clock } = await watched(storageLimits.diskFullBytes / 2);
  const heard: Space[] = [];
  log.onSpace((space) => heard.push(space));
  expect(heard).toEqual(['full']);
  await settled();
  disk.capacity = 1024 * MiB;
  clock.advance(limits.diskLookMs);
  await settled();
  expect(heard).toEqual(['full', 'free']);
  expect(said).toEqual(['full']);
  expect(clock.timers).toBe(1);
  await log.close();
});

test('a log that is closed, or that nobody listens to, asks nothing of its disk', async () => {
  const { log, clock } = await watched(1024 * MiB);
  expect(clock.timers).toBe(1);
  await log.close();
  expect(clock.timers).toBe(0);
  const quiet = new FakeClock();
  const other = await openOn(new SimDisk(), 1, { clock: quiet });
  expect(quiet.timers).toBe(0);
  expect(other.stats().free).toBeUndefined();
  await other.close();
});

test('a disk that cannot be asked is no news', async () => {
  const { disk, log, said, clock } = await watched(1024 * MiB);
  disk.freeBytes = () => Promise.reject(new Error('EIO'));
  clock.advance(limits.diskLookMs * 2);
  await settled();
  expect(said).toEqual([]);
  await log.close();
});

test('a write that finds no room is made again when there is some, and said at once', async () => {
  const { disk, log, said, clock } = await watched(1024 * MiB);
  await log.persist(persistOf({ entries: [command(1)] }));
  disk.capacity = 1_024; // somebody else took the rest, all at once
  let isDone = false;
  const written = log
    .persist(persistOf({ entries: [command(2, { bytes: 4_000 })] }))
    .then(() => (isDone = true));
  await settled();
  expect(said).toEqual(['exhausted']);
  for (const _ of [1, 2, 3]) {
    clock.advance(limits.diskLookMs);
    await settled();
  }
  expect(isDone).toBe(false);
  disk.capacity = 1024 * MiB;
  clock.advance(limits.diskLookMs);
  await written;
  await settled();
  expect(said).toEqual(['exhausted', 'free']);
  expect(await log.read({ from: asIndex(2), to: asIndex(3), bytesMax: 1 })).toHaveLength(1);
  await log.close();
  expect((await openOn(disk, 1)).restored.lastIndex).toBe(2);
});

test('a log that is closed, or to which nobody listens any more, waits for room no longer', async () => {
  for (const end of ['close', 'onSpace'] as const) {
    const { disk, log } = await watched(1024 * MiB);
    disk.capacity = 1_024;
    const written = log.persist(persistOf({ entries: [command(1, { bytes: 4_000 })] }));
    await settled();
    const ended = end === 'close' ? log.close() : log.onSpace(undefined);
    await Promise.all([expect(written).rejects.toMatchObject({ code: 'DISK_FAILED' }), ended]);
  }
});

test('a write that finds no space takes pieces of the reserve, and waits only once those are gone', async () => {
  const { disk, log, said } = await watched(1024 * MiB, 8);
  disk.capacity -= await disk.freeBytes();
  await log.persist(persistOf({ entries: [command(1, { bytes: 4_000 })] }));
  expect(said).toEqual(['full']);
  const written = log.persist(persistOf({ entries: [command(2, { bytes: 8_000 })] }));
  await expect.poll(() => said).toEqual(['full', 'exhausted']);
  await Promise.all([expect(written).rejects.toMatchObject({ code: 'DISK_FAILED' }), log.close()]);
});
