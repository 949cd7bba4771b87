// The reserve of a data directory, on a disk that another program keeps full.

import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { deflateSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { KiB, MiB } from '../../src/lib/limits.ts';
import { keepReserve, withReserve } from '../../src/platform/fs/reserve.ts';
import { temporaryDirectory } from '../agent/rig.ts';
import { canMountTmpfs, fillUp, mountTmpfs } from '../e2e/mounts.ts';

test.runIf(canMountTmpfs)(
  'a reserve does not compress, yields only what a write needs, and is refilled',
  async () => {
    const directory = temporaryDirectory();
    onTestFinished(mountTmpfs(directory, 64));
    onTestFinished(keepReserve(directory, MiB));
    const [reserve, file] = [join(directory, 'reserve'), join(directory, 'file')];
    const held = (): number =>
      deflateSync(Buffer.concat(readdirSync(reserve).map((name) => readFileSync(join(reserve, name)))))
        .length;
    await expect.poll(held).toBeGreaterThan(MiB);
    const giveBack = fillUp(directory, 0);
    const write = (bytes: number): Promise<void> =>
      withReserve(directory, () => writeFileSync(file, Buffer.alloc(bytes)));
    await write(300 * KiB);
    expect(readdirSync(reserve)).toHaveLength(2);
    await expect(write(2 * MiB)).rejects.toThrow('ENOSPC');
    rmSync(file);
    giveBack();
    await expect.poll(held, { timeout: 10_000 }).toBeGreaterThan(MiB);
  },
);
