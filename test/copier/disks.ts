// Real file systems for a test, on loop devices in memory. They need root, and are unmounted when the test ends.
//
// Each disk has a write cache. Its image is a file on an outer file system, and its loop device turns only a flush into an fsync of that
// file. So stopping the outer one loses all that was written since the last flush, on all disks of a pool at the same moment.

import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { MiB } from '../../src/lib/limits.ts';
import { canCompare, hasTools, isRoot } from './rig.ts';

export type FileSystem = 'ext4' | 'xfs' | 'btrfs' | 'mergerfs';

export const fileSystems = ['ext4', 'xfs', 'btrfs', 'mergerfs'] as const;

export const canMount = (type: FileSystem): boolean =>
  isRoot &&
  canCompare &&
  fs.existsSync('/dev/loop-control') &&
  hasTools('mkfs.ext4', 'xfs_io') &&
  (type === 'mergerfs' ? hasTools(type) && fs.existsSync('/dev/fuse') : hasTools(`mkfs.${type}`));

export interface Disk {
  readonly path: string;
  /** Of a pool: where its three disks are mounted. */
  readonly branches: readonly string[];
  /** The files that are its devices. */
  readonly images: readonly string[];
  /** Drops all that was not flushed. No later write lasts. */
  shutDown(): void;
  /** Mounts it again after {@link shutDown}. */
  boot(): void;
  /** Both of them. */
  cutPower(): void;
}

const run = (command: string, ...args: string[]): string =>
  execFileSync(command, args, { stdio: 'pipe', encoding: 'utf8' });

export const unmount = (path: string): void => void run('umount', '--lazy', path);

/** Every later access fails. ext4 has the same ioctl as XFS. */
export const stopFileSystem = (path: string): void => void run('xfs_io', '-x', '-c', 'shutdown', path);

/** `options` are for a tmpfs, such as `size=8m`. */
export function mountMemory(options: string): string {
  const path = fs.mkdtempSync(join(tmpdir(), 'orion-disk-'));
  run('mount', '-t', 'tmpfs', '-o', options, 'tmpfs', path);
  onTestFinished(() => {
    unmount(path);
    fs.rmdirSync(path);
  });
  return path;
}

function createImage(image: string, type: string, bytes: number): void {
  fs.writeFileSync(image, '');
  fs.truncateSync(image, bytes);
  run(`mkfs.${type}`, '-q', ...(type === 'ext4' ? ['-E', 'assume_storage_prezeroed=1'] : []), image);
}

function mountImage(image: string, type: string, path: string): void {
  fs.mkdirSync(path, { recursive: true });
  // A mount namespace that was created meanwhile keeps a dead file system, and mount would reuse its device for the same file.
  const device = run('losetup', '--find', '--show', image).trim();
  try {
    run('mount', ...(type === 'xfs' ? ['-o', 'nouuid'] : []), device, path);
  } finally {
    run('losetup', '--detach', device); // It lasts for as long as the mount.
  }
}

/** `policy` chooses the branch of each new file, and may be followed by more options. */
export function mountPool(branches: readonly string[], path: string, policy: string): void {
  fs.mkdirSync(path, { recursive: true });
  const options = `allow_other,use_ino,cache.files=off,minfreespace=1M,category.create=${policy}`;
  execFileSync('mergerfs', ['-o', options, branches.join(':'), path], { stdio: 'ignore' });
}

/** With `at`, the caller unmounts it from that directory. A pool spreads its files over an ext4, an XFS and another ext4. */
export function mountDisk(type: FileSystem, at?: string): Disk {
  const memory = mountMemory('size=2g');
  const [outer, cache, path] = [join(memory, 'outer'), join(memory, 'cache'), at ?? join(memory, 'disk')];
  const parts = (type === 'mergerfs' ? ['ext4', 'xfs', 'ext4'] : [type]).map((format, position) => ({
    format,
    image: join(cache, `image-${position}`),
    point: type === 'mergerfs' ? join(memory, `branch-${position}`) : path,
  }));
  const branches = type === 'mergerfs' ? parts.map(({ point }) => point) : [];
  const mount = (): void => {
    for (const { image, format, point } of parts) mountImage(image, format, point);
    if (type === 'mergerfs') mountPool(branches, path, 'rand');
  };
  const shutDown = (): void => {
    stopFileSystem(cache);
    // btrfs stops at its next write, and a test may have stopped one already.
    for (const { point } of parts) spawnSync('xfs_io', ['-x', '-c', 'shutdown', point]);
  };
  const boot = (): void => {
    for (const point of [path, ...branches, cache]) unmount(point);
    mountImage(outer, 'ext4', cache);
    mount();
  };
  createImage(outer, 'ext4', 2_048 * MiB);
  mountImage(outer, 'ext4', cache);
  for (const { image, format } of parts) createImage(image, format, 512 * MiB);
  run('sync', '-f', cache);
  mount();
  // The server of a pool ends with its mount.
  if (type === 'mergerfs' && at === undefined)
    onTestFinished(() => void spawnSync('umount', ['--lazy', path]));
  return {
    path,
    branches,
    images: parts.map(({ image }) => image),
    shutDown,
    boot,
    cutPower() {
      shutDown();
      boot();
    },
  };
}

export const freeBytes = (path: string): number => {
  run('sync', '-f', path);
  const { bavail, bsize } = fs.statfsSync(path);
  return bavail * bsize;
};
