// Reads the size and the free space of the file system that a path is on.

import { type PathLike, promises, statfsSync, type StatsFs } from 'node:fs';

export interface DiskSpace {
  /** The magic number of the file system's type, as in statfs(2). */
  readonly type: number;
  readonly sizeBytes: number;
  readonly usedBytes: number;
  /** The space that any user may fill. It excludes the blocks that are reserved for root. */
  readonly freeBytes: number;
  /** Zero if the file system has no fixed number of inodes, such as btrfs. */
  readonly inodes: number;
  readonly freeInodes: number;
}

export const readDiskSpace = async (path: string): Promise<DiskSpace> =>
  toDiskSpace(await promises.statfs(path));

export const readDiskSpaceSync = (path: PathLike): DiskSpace => toDiskSpace(statfsSync(path));

const toDiskSpace = ({ type, bsize, blocks, bfree, bavail, files, ffree }: StatsFs): DiskSpace => ({
  type: type >>> 0,
  sizeBytes: blocks * bsize,
  usedBytes: (blocks - bfree) * bsize,
  freeBytes: bavail * bsize,
  inodes: files,
  freeInodes: ffree,
});
