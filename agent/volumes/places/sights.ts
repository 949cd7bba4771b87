// Detects that a directory of a volume was replaced or unmounted. A *sight* describes one directory as the
// agent saw it: `data`, or a mount point at or below the volume's own directory. inspector.ts saves the
// sights from `observeDirectories`, and the `find` functions compare them with later ones.
//
// S1. A directory is identified by its birth time, because orion writes nothing into a user's directory, and
//     device numbers change at a boot.
// S2. A mount point that is gone always holds the volume back. So does a lost branch of a pool that is
//     mounted there.
// S3. Another directory, or a new mount, is accepted only if it has the files that were there. So a user can
//     move data to another disk.

import * as fs from 'node:fs';
import { join, relative } from 'node:path';
import { z } from 'zod';
import { isInconclusive } from '../../../src/lib/errors.ts';
import { isPool } from '../../../src/platform/fs/pool-mounts.ts';
import { birthTimeOf } from '../../file-systems/birth-times.ts';
import { failureToList, fileIdOn, onBranch, poolPathOf } from '../../file-systems/pools.ts';
import { traitsOf } from '../../file-systems/traits.ts';
import { failedMountPoints } from '../../mounts/mount-points.ts';
import { isEmpty, unlessUnreadable } from '../directories.ts';
import { dataName, onDeviceName } from '../paths.ts';
import { type DiskFailure, failureOf, findFailure, isDiskError, readOnly } from './disk-errors.ts';

/** The mount points that are observed in one volume. */
const mountsMax = 256;

export const sightSchema = z.object({
  /** From the volume's own directory, which is the empty path. */
  path: z.string(),
  /**
   * The birth time (S1). `0` on a file system that does not record it, and on a pool, where it is that of any
   * branch.
   */
  birth: z.string(),
  isMount: z.boolean(),
  isFilled: z.boolean(),
  isWritable: z.boolean(),
  /** Of a mounted pool: the id of the directory on each branch that has it. */
  branches: z.record(z.string(), z.string()).optional(),
});

export type Sight = z.infer<typeof sightSchema>;

export interface Observation {
  readonly sights: readonly Sight[];
  /** By path. */
  readonly failures: ReadonlyMap<string, DiskFailure>;
}

/** `directory` is the volume's own, without links. */
export function observeDirectories(directory: string, mountPoints: ReadonlySet<string>): Observation {
  const data = join(directory, dataName);
  const mounts = [...mountPoints].filter(
    (point) => point === directory || `${point}/`.startsWith(`${data}/`),
  );
  const failed = mounts.length === 0 ? undefined : failedMountPoints();
  const failures = new Map<string, DiskFailure>();
  // Listing a frozen device would block (D1 of devices/device.ts).
  const isOnDevice = mounts.length > 0 && fs.existsSync(join(directory, onDeviceName));
  const sights = [...new Set([data, ...mounts.toSorted().slice(0, mountsMax)])].flatMap((full): Sight[] => {
    const path = relative(directory, full);
    try {
      const stats = fs.lstatSync(full, { bigint: true });
      const failure = failed?.has(full) === true ? readOnly(full) : findFailure(full);
      if (failure !== undefined) failures.set(path, failure);
      const isMount = mountPoints.has(full);
      // Asking a mounted share would wait for its server.
      const { branches } = !isMount || isPool(full) ? traitsOf(full) : {};
      const birth = String(branches === undefined ? birthTimeOf(full, stats) : 0);
      return [
        {
          path,
          birth,
          isMount,
          isFilled: isOnDevice || isFilled(full),
          isWritable: !failure,
          ...(isMount && branches !== undefined && { branches: directoryIdsOf(full, branches) }),
        },
      ];
    } catch (error) {
      if (isInconclusive(error)) throw error;
      if (isDiskError(error)) failures.set(path, failureOf(full, error));
      return [];
    }
  });
  return { sights, failures };
}

/**
 * Equal for the same directories. An agent of the previous release may start this copier, which compares its own stamp
 * with the agent's.
 */
export const stampOf = (sights: readonly Sight[]): string =>
  JSON.stringify(
    sights.map(({ path, birth, isMount, branches }) => [
      path,
      birth,
      isMount,
      ...(branches === undefined ? [] : [branches]),
    ]),
  );

/** Returns the first failure. A mount that was read-only from the start is meant to be, and is none. */
export const failureIn = (known: readonly Sight[], { failures }: Observation): DiskFailure | undefined =>
  [...failures].find(
    ([path, { isReadable }]) => !isReadable || known.some((one) => one.path === path && one.isWritable),
  )?.[1];

/** Finds a mount point that is gone, which always holds the volume back (S2). */
export const findUnmounted = (known: readonly Sight[], found: readonly Sight[]): Sight | undefined =>
  known.find(({ path, isMount }) => isMount && !found.some((one) => one.path === path && one.isMount));

/** Finds a branch that a mounted pool has lost, which always holds the volume back (S2). */
export const findLostBranch = (
  known: readonly Sight[],
  found: readonly Sight[],
): Record<'path' | 'branch', string> | undefined =>
  known.flatMap(({ path, branches = {} }) => {
    const now = found.find((one) => one.path === path)?.branches;
    // Another file system has replaced the pool, so S3 applies.
    if (now === undefined) return [];
    return Object.entries(branches).flatMap(([branch, id]) => (now[branch] === id ? [] : { path, branch }));
  })[0];

function directoryIdsOf(directory: string, branches: readonly string[]): Record<string, string> {
  const path = poolPathOf(directory);
  return Object.fromEntries(
    branches.flatMap((branch) => {
      const id = failureToList(onBranch(branch, path)) === undefined ? fileIdOn(branch, path) : undefined;
      return id === undefined ? [] : [[branch, id]];
    }),
  );
}

/**
 * Finds a directory that was replaced by one without its files (S3). `hasFiles`: whether a path has the files
 * of the last copy; undefined if that had none there.
 */
export function findReplaced(
  known: readonly Sight[],
  found: readonly Sight[],
  hasFiles: (path: string) => boolean | undefined,
): Sight | undefined {
  return found.find(({ path, birth, isMount, isFilled: isFilledNow }) => {
    const before = known.find((one) => one.path === path);
    const isNewMount = isMount && before?.isMount !== true;
    // Release 0.4.0 recorded a time on pools, too.
    const isSame = (before?.birth ?? birth) === birth || (birth === '0' && !isMount);
    if (!isNewMount && isSame) return false;
    const wasFilled = before?.isFilled === true;
    // Earlier releases could lose the ability to read that time.
    const wasUnknown = before?.birth === '0' && !isMount;
    return (wasFilled && !isFilledNow) || !(hasFiles(path) ?? (isNewMount || !wasFilled || wasUnknown));
  });
}

/**
 * A new ext4 has `lost+found`. A mounted file, and a directory that the agent may not read, count as filled.
 */
const isFilled = (path: string): boolean => unlessUnreadable(() => isEmpty(path, 'lost+found')) !== true;
