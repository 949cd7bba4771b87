// Remembers which mount sources are mount points of the node. Without its disk, such a source still exists, but is empty.

import * as fs from 'node:fs';
import { join, resolve } from 'node:path';
import { hash128 } from '../../src/lib/hash.ts';
import type { Workload } from '../../src/model/objects.ts';
import { isWithin } from '../../src/model/security/privileges.ts';
import { writeDurably } from '../../src/platform/fs/durable-file.ts';
import { makeDirectory } from '../files.ts';
import { readMountTable, unescaped } from '../paths/mount-table.ts';
import { hasProc } from '../runtimes/process/process-table.ts';

const ownMountInfo = (): string => (hasProc ? fs.readFileSync('/proc/self/mountinfo', 'utf8') : '');

/** `directory`: the agent's. Returns why the replica cannot start. Throws if a source is missing, or the disk is full. */
export function findUnmounted(
  directory: string,
  { mounts = [] }: Pick<Workload, 'mounts'>,
  readMountInfo = ownMountInfo,
): string | undefined {
  const writable = mounts.filter(({ readOnly }) => readOnly !== true);
  if (writable.length === 0) return undefined;
  const points = mountPointsIn(readMountInfo());
  for (const { source } of writable) {
    const marker = join(directory, 'mount-points', hash128(resolve(source)));
    const isMounted = points.has(fs.realpathSync(source));
    if (isMounted === fs.existsSync(marker)) continue;
    if (!isMounted) {
      return `nothing is mounted at the mount source ${source} any more: mount its disk, or delete ${marker} to use the directory as it is`;
    }
    makeDirectory(join(directory, 'mount-points'));
    writeDurably(marker, `${source}\n`);
  }
  return undefined;
}

export const ownMountPoints = (): ReadonlySet<string> => mountPointsIn(ownMountInfo());

/** A mount point of /etc/fstab at or above `path`, on which nothing is mounted. */
export function absentMountPointOf(path: string): string | undefined {
  const table = fs.existsSync('/etc/fstab') ? fs.readFileSync('/etc/fstab', 'utf8') : '';
  const mounted = ownMountPoints();
  return [...table.matchAll(/^[ \t]*[^\s#]\S*[ \t]+(\/\S+)/gm)]
    .map(([, point = '']) => resolve(unescaped(point)))
    .find((point) => isWithin(path, [point]) && !mounted.has(point));
}

/** The mount points at or below `directory`, which is without links. */
export const mountsWithin = (directory: string): string[] =>
  [...ownMountPoints()].filter((point) => isWithin(point, [directory]));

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
