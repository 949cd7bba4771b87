// The addresses of other peers on a disk that crashes, fills up and rots: they may be lost, and never stop a peer.

import { expect, test } from 'vitest';
import { asStoreId } from '../../raft/types.ts';
import type { HeardPlace } from '../../src/server/peer/membership/saved-places.ts';
import { openSavedPlaces } from '../../src/server/storage/saved-places.ts';
import { SimDisk } from './sim-disk.ts';

const directory = '/data';
const place = (host: string): HeardPlace => ({
  storeId: asStoreId('a'.repeat(32)),
  api: `http://${host}:1`,
  raft: `${host}:2`,
  insteadOf: { api: 'http://old:1', raft: 'old:2' },
});

class MoodyDisk extends SimDisk {
  fails = true;

  override openToWrite(path: string): ReturnType<SimDisk['openToWrite']> {
    return this.fails ? Promise.reject(new Error('EIO')) : super.openToWrite(path);
  }
}

async function newDisk(): Promise<SimDisk> {
  const disk = new SimDisk();
  await disk.makeDirectory(directory);
  return disk;
}

test('the last addresses come back after a power cut, however quickly they changed', async () => {
  const disk = await newDisk();
  const saved = await openSavedPlaces({ directory, disk });
  expect(saved.places).toEqual([]);
  for (const host of ['b', 'c', 'd']) saved.save([place(host)]);
  await saved.close();
  disk.reboot('lost');
  expect((await openSavedPlaces({ directory, disk })).places).toEqual([place('d')]);
});

test('a damaged file counts as empty, and says so', async () => {
  const disk = await newDisk();
  const file = await disk.openToWrite(`${directory}/addresses`);
  await file.write(Buffer.from('rubbish'), 0);
  const told: string[] = [];
  const logger = (_fields: object, message: string): void => void told.push(message);
  const saved = await openSavedPlaces({ directory, disk, logger });
  expect([saved.places, told]).toEqual([[], ['the last addresses of other peers cannot be read']]);
  saved.save([place('b')]);
  await saved.close();
  expect((await openSavedPlaces({ directory, disk })).places).toEqual([place('b')]);
});

test('a disk that fails is reported, and the next change is written all the same', async () => {
  const disk = new MoodyDisk();
  await disk.makeDirectory(directory);
  const told: string[] = [];
  const logger = (_fields: object, message: string): void => void told.push(message);
  const saved = await openSavedPlaces({ directory, disk, logger });
  saved.save([place('b')]);
  await saved.close();
  expect(told).toEqual(['the addresses of other peers cannot be saved']);
  disk.fails = false;
  saved.save([place('c')]);
  await saved.close();
  expect((await openSavedPlaces({ directory, disk })).places).toEqual([place('c')]);
});
