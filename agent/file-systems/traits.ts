// What a file system can do. Each process finds that out once for each, and all features ask here (docs/reference/volumes.md).
//
// T1. Finding out writes nothing. The test for reflinks does, so it waits until a feature is about to write there anyway.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { isErrno, isInconclusive } from '../../src/lib/errors.ts';
import { readDiskSpaceSync } from '../../src/platform/fs/disk-space.ts';
import { readOr } from '../../src/platform/process/proc-files.ts';
import { findBranches } from './pools.ts';

export interface Traits {
  /** FUSE does not pass a sync of the whole file system on to its server (operations.ts). */
  readonly passesSyncs: boolean;
  /** Whether inotify sees every change. */
  readonly reportsChanges: boolean;
  /** Whether it can store the changes of an overlay. */
  readonly holdsOverlays: boolean;
  readonly hasSubvolumes: boolean;
  /** A sync of single files does not preserve them exactly (zfs.ts). */
  readonly isZfs: boolean;
  /** Of a mergerfs pool. Empty if they are unknown. */
  readonly branches: readonly string[] | undefined;
}

interface Found extends Traits {
  /** The kernel reuses device numbers, and a pool may get other disks. */
  readonly signature: string;
  readonly untilMs: number;
  hasReflinks?: boolean;
}

/** The values of `DiskSpace.type`. */
const types = {
  bcachefs: 0xca451a4e,
  btrfs: 0x9123683e,
  ext4: 0xef53,
  f2fs: 0xf2f52010,
  fuse: 0x65735546,
  tmpfs: 0x01021994,
  xfs: 0x58465342,
  zfs: 0x2fc12fc1,
} as const;

const localTypes = new Set<number>(Object.values(types).filter((type) => type !== types.fuse));

/** A mounted pool can get other branches. That shows at once in its size, unless they share a disk. */
const poolMs = 60_000;
/** Each snapshot of btrfs has a device number of its own. */
const knownMax = 256;

/** By device number. */
const known = new Map<number, Found>();

/** Of the file system that has `path`, which must exist. */
export const traitsOf = (path: fs.PathLike): Traits => find(path);

/** T1. `scratch` is a private directory, which may get two small files. */
export function hasReflinks(scratch: string): boolean {
  const found = find(scratch);
  if (found.hasReflinks !== undefined) return found.hasReflinks;
  const probe = join(scratch, 'probe');
  fs.writeFileSync(probe, 'probe');
  try {
    fs.copyFileSync(probe, `${probe}.clone`, fs.constants.COPYFILE_FICLONE_FORCE);
    return (found.hasReflinks = true);
  } catch (error) {
    // ZFS looks at the blocks only if it can clone, and has not committed these yet.
    if (found.isZfs && isErrno(error, 'EAGAIN')) return (found.hasReflinks = true);
    if (isInconclusive(error)) throw error;
    if (isErrno(error, 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS', 'ENOTTY')) found.hasReflinks = false;
    return false;
  }
}

function find(path: fs.PathLike): Found {
  const { type, sizeBytes } = readDiskSpaceSync(path);
  const isFuse = type === types.fuse;
  const { dev } = fs.statSync(path);
  const signature = isFuse ? `${sizeBytes} ${readOr('/proc/self/mountinfo')}` : String(type);
  const last = known.get(dev);
  if (last?.signature === signature && performance.now() < last.untilMs) return last;
  const found: Found = {
    passesSyncs: !isFuse,
    reportsChanges: localTypes.has(type),
    holdsOverlays: localTypes.has(type),
    hasSubvolumes: type === types.btrfs,
    isZfs: type === types.zfs,
    branches: isFuse ? findBranches(path) : undefined,
    signature,
    untilMs: isFuse ? performance.now() + poolMs : Infinity,
  };
  if (known.size >= knownMax) known.clear();
  known.set(dev, found);
  return found;
}
