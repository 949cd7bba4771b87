// Write-through and flushed images on this machine's kernel. test/sync/ cuts the power of another.

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { flushImage } from '../../agent/volumes/devices/flush.ts';
import { makeWriteThrough } from '../../agent/volumes/devices/write-through.ts';
import { canMount, mountDisk, mountMemory } from '../copier/disks.ts';

const sh = (script: string, ...words: string[]): string =>
  execFileSync('sh', ['-ec', script, 'sh', ...words], { encoding: 'utf8', stdio: 'pipe' }).trim();

function imageIn(directory: string, options: string): { file: string; loop: string } {
  const file = join(directory, 'image');
  const loop = sh(`fallocate -l 8M "$1"; losetup --find --show ${options} "$1"`, file);
  onTestFinished(() => void sh('losetup --detach "$1"', loop));
  return { file, loop };
}

for (const type of ['ext4', 'xfs', 'btrfs'] as const)
  test.skipIf(!canMount(type))(`on ${type}, each write to the loop device flushes the disk`, async () => {
    const { path } = mountDisk(type);
    if (type === 'btrfs') sh('chattr +C "$1"', path);
    const { file, loop } = imageIn(path, '--direct-io=on');
    const stat = `/sys/block/${basename(sh('findmnt -no SOURCE "$1"', path))}/stat`;
    const flushes = (): number => Number(fs.readFileSync(stat, 'utf8').trim().split(/ +/)[15]);
    const flushesOfWrites = (): number => {
      const before = flushes();
      sh('dd if=/dev/urandom of="$1" bs=4k count=50 oflag=direct', loop);
      return flushes() - before;
    };
    expect(flushesOfWrites()).toBeLessThan(10);
    expect(await makeWriteThrough(file, loop)).toBeUndefined();
    expect(flushesOfWrites()).toBeGreaterThanOrEqual(50);
  });

test.skipIf(!canMount('ext4'))('the flush before a move ends with a durable write of its own', async () => {
  const disk = mountDisk('ext4');
  fs.utimesSync(disk.path, 0, 0);
  await flushImage(disk.path);
  disk.cutPower();
  expect(fs.statSync(disk.path).mtimeMs).toBeGreaterThan(0);
});

test.skipIf(!canMount('ext4'))('an image without direct I/O loses the attribute', async () => {
  const { file, loop } = imageIn(mountDisk('ext4').path, '');
  sh('chattr +S "$1"', file);
  expect(await makeWriteThrough(file, loop)).toMatch(/direct I\/O/);
  expect(sh('lsattr "$1"', file)).not.toMatch(/^\S*S/);
});

test.skipIf(!canMount('ext4'))('a disk with sectors of 4 KiB is named as the cause', async () => {
  const directory = mountMemory('size=64m');
  const disk = imageIn(directory, '--sector-size 4096').loop;
  sh('mkfs.ext4 -q "$1"; mount --mkdir "$1" "$2/disk"; truncate -s 1M "$2/disk/image"', disk, directory);
  onTestFinished(() => void sh('umount "$1/disk"', directory));
  expect(await makeWriteThrough(join(directory, 'disk/image'), '')).toMatch(/sectors of 4096 bytes/);
});
