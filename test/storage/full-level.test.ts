// A state and a lock on a disk that has no free block, and no reserve.

import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { levelEvenIfFull } from '../../src/server/storage/full-level.ts';
import { lockDirectory } from '../../src/server/storage/lock.ts';
import { temporaryDirectory } from '../agent/rig.ts';
import { canMountTmpfs, fillUp, mountTmpfs } from '../e2e/mounts.ts';

test.runIf(canMountTmpfs)(
  'a database opens for reading on a full disk, and takes writes once there is space',
  async () => {
    const directory = temporaryDirectory();
    onTestFinished(mountTmpfs(directory, 8));
    const level = levelEvenIfFull(join(directory, 'state'));
    onTestFinished(() => level.close());
    const put = async (value: string): Promise<void> => {
      const batch = level.batch();
      batch.put('key', Buffer.from(value));
      await batch.write({ sync: true });
    };
    const reopened = async (): Promise<string> => {
      await level.close();
      await level.open();
      return String(await level.get('key', {}));
    };
    await level.open();
    await put('first');
    await (await lockDirectory(directory)).release();
    const giveBack = fillUp(directory, 0);
    await (await lockDirectory(directory)).release();
    expect(await reopened()).toBe('first');
    await expect(put('lost')).rejects.toMatchObject({
      cause: { message: expect.stringContaining('No space') },
    });
    giveBack();
    expect(await reopened()).toBe('first');
    await put('second');
    expect(await reopened()).toBe('second');
  },
);
