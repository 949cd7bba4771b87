// Whether the file system of the data directory suits it. A separate /var is often small, or mounted with noexec.

import { existsSync, realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import { readDiskSpaceSync } from '../../platform/fs/disk-space.ts';
import { fileSystemOf, readMountTable } from '../../platform/fs/mount-table.ts';
import { formatBytes } from '../../views/text.ts';

const sizeBytesMin = 5 * 1024 ** 3;

/** The path itself, or its nearest ancestor that exists. */
export const existing = (path: string): string => (existsSync(path) ? path : existing(dirname(path)));

export const dataDiskHint = 'keep the data on another file system (--data-dir)';

export function dataDiskProblem(directory: string, mounts = readMountTable()): string | undefined {
  const place = realpathSync(existing(directory));
  const { point = place, isNoexec = false } = fileSystemOf(place, mounts) ?? {};
  if (isNoexec) return `${point} is mounted with noexec, so programs in the sources of services cannot start`;
  const { sizeBytes } = readDiskSpaceSync(place);
  if (sizeBytes >= sizeBytesMin) return undefined;
  return `${point} has only ${formatBytes(sizeBytes)} for volumes, their copies, logs and images`;
}
