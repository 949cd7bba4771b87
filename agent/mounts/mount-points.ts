// The mount points of this node, and those that /etc/fstab expects.

import * as fs from 'node:fs';
import { resolve } from 'node:path';
import { isWithin } from '../../src/lib/posix-path.ts';
import { readMountTable, unescaped } from '../../src/platform/fs/mount-table.ts';
import { mountsInBranches } from '../../src/platform/fs/pool-mounts.ts';
import { hasProc } from '../runtimes/process/process-table.ts';

const ownMountInfo = (): string => (hasProc ? fs.readFileSync('/proc/self/mountinfo', 'utf8') : '');

let parsed: { readonly text: string; readonly points: ReadonlySet<string> } | undefined;

export function ownMountPoints(): ReadonlySet<string> {
  const text = ownMountInfo();
  if (parsed?.text !== text) parsed = { text, points: mountPointsIn(text) };
  return parsed.points;
}

/** A mount point of /etc/fstab at or above `path`, on which nothing is mounted. */
export function absentMountPointOf(path: string, fstab = '/etc/fstab'): string | undefined {
  const table = fs.existsSync(fstab) ? fs.readFileSync(fstab, 'utf8') : '';
  const mounted = ownMountPoints();
  return [...table.matchAll(/^[ \t]*[^\s#]\S*[ \t]+(\/\S+)/gm)]
    .map(([, point = '']) => resolve(unescaped(point)))
    .find((point) => isWithin(path, [point]) && !mounted.has(point));
}

/** The mount points at or below `directory`, which is without links. On a pool, also those in its branches. */
export const mountsWithin = (directory: string): string[] =>
  [...ownMountPoints(), ...mountsInBranches(directory)].filter((point) => isWithin(point, [directory]));

/** The mount points of an ext4 that has turned read-only after an error. Recent kernels still mark these mounts as writable. */
export const failedMountPoints = (): ReadonlySet<string> =>
  mountPointsIn(
    ownMountInfo()
      .match(/^.*,emergency_ro\b.*$/gm)
      ?.join('\n') ?? '',
  );

/** The innermost mount point above `path`. It does not follow symbolic links, so a file system that hangs cannot block it. */
export const mountPointOf = (path: string): string =>
  [...ownMountPoints()].reduce(
    (inner, point) => (point.length > inner.length && isWithin(path, [point]) ? point : inner),
    '/',
  );

const mountPointsIn = (mountInfo: string): ReadonlySet<string> =>
  new Set(readMountTable(mountInfo).map(({ point }) => point));
