// What is kept of a state that differs: there or not, after any power cut, and gone with the state.

import { expect, test } from 'vitest';
import { openMismatchFlag } from '../../src/server/storage/mismatch-flag.ts';
import { SimDisk } from './sim-disk.ts';

const directory = '/data/state';

async function openOn(disk: SimDisk): ReturnType<typeof openMismatchFlag> {
  await disk.makeDirectory(directory);
  return openMismatchFlag({ directory, disk });
}

test('the flag survives a restart until it is cleared', async () => {
  const disk = new SimDisk();
  const first = await openOn(disk);
  expect(first.isSet).toBe(false);
  await first.set(true);
  disk.reboot('lost');
  const second = await openOn(disk);
  expect(second.isSet).toBe(true);
  await second.set(false);
  disk.reboot('lost');
  expect((await openOn(disk)).isSet).toBe(false);
});

test('changes are made one after the other, and what is so already costs nothing', async () => {
  const disk = new SimDisk();
  const mismatchFlag = await openOn(disk);
  await Promise.all([mismatchFlag.set(true), mismatchFlag.set(false), mismatchFlag.set(true)]);
  expect(mismatchFlag.isSet).toBe(true);
  const { operations } = disk;
  await mismatchFlag.set(true);
  await mismatchFlag.close();
  expect(disk.operations).toBe(operations);
});

test('a write without room is reported, and can be repeated', async () => {
  const disk = new SimDisk();
  const mismatchFlag = await openOn(disk);
  disk.fault = (operation) => (operation === 'write' ? new Error('ENOSPC') : undefined);
  await expect(mismatchFlag.set(true)).rejects.toMatchObject({ code: 'DISK_FULL' });
  expect(mismatchFlag.isSet).toBe(false);
  disk.fault = () => new Error('EIO');
  await expect(mismatchFlag.set(true)).rejects.toMatchObject({ code: 'DISK_FAILED' });
  disk.fault = () => undefined;
  await mismatchFlag.set(true);
  expect((await openOn(disk)).isSet).toBe(true);
});
