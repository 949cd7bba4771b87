// Real file systems for a test, on loop devices in memory. They need root, and are unmounted when the test ends.

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { MiB } from '../../src/lib/limits.ts';
import { canCompare, hasTools, isRoot } from './rig.ts';

export type FileSystem = 'ext4' | 'xfs' | 'btrfs';

export const canMount = (type: FileSystem): boolean =>
  isRoot && canCompare && fs.existsSync('/dev/loop-control') && hasTools(`mkfs.${type}`, 'xfs_io');

export interface Disk {
  readonly path: string;
  /** Drops all that was not synced. Every later access fails. */
  shutDown(): void;
  /** Mounts it again after {@link shutDown}. */
  boot(): void;
  /** Both of them. */
  cutPower(): void;
}

const run = (command: string, ...args: string[]): void => void execFileSync(command, args, { stdio: 'pipe' });

export const unmount = (path: string): void => run('umount', '--lazy', path);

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

/** With `at`, the caller unmounts it from that directory. */
export function mountDisk(type: FileSystem, at?: string): Disk {
  const memory = mountMemory('size=1g');
  const [image, path] = [join(memory, 'image'), at ?? join(memory, 'disk')];
  fs.writeFileSync(image, '');
  fs.truncateSync(image, 512 * MiB);
  fs.mkdirSync(path, { recursive: true });
  run(`mkfs.${type}`, '-q', image);
  const mount = (): void => run('mount', '-o', type === 'xfs' ? 'loop,nouuid' : 'loop', image, path);
  // ext4 has the same ioctl as XFS.
  const shutDown = (): void => run('xfs_io', '-x', '-c', 'shutdown', path);
  const boot = (): void => {
    unmount(path);
    // A mount namespace that was created meanwhile keeps the dead file system, and mount would reuse it for the same file.
    run('cp', '--sparse=always', image, `${image}.next`);
    fs.renameSync(`${image}.next`, image);
    mount();
  };
  mount();
  return {
    path,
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
