// The disk space available for service files. A reserve stays free for other uses.
//
// 128 MiB of the disk stay free, or a tenth of a smaller disk. The agent removes unused versions to free space, and ends a build that
// would use the reserve.

import { OrionError } from '../../src/lib/errors.ts';
import { mebibytes } from '../../src/model/quantity.ts';
import { readDiskSpace } from '../../src/platform/fs/disk-space.ts';
import { sourceLimits } from './limits.ts';

/** Negative once the reserve is in use. */
export async function freeBytesIn(directory: string): Promise<number> {
  const { freeBytes, sizeBytes } = await readDiskSpace(directory);
  return freeBytes - Math.min(sourceLimits.reserveBytes, sizeBytes / 10);
}

/** `bytes` is the minimum needed. */
export const diskFull = (directory: string, bytes: number): OrionError =>
  new OrionError(
    'DISK_FULL',
    `there is no room for them: they need more than ${mebibytes(bytes)} in ${directory}, beside what stays free; free some disk space`,
  );

/** Aborts `work` and rejects with `problem` as soon as the reserve is in use, by any process. */
export async function withinFreeSpace<T>(
  { directory, signal, problem }: { directory: string; signal: AbortSignal; problem: Error },
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const full = new AbortController();
  const poll = async (): Promise<void> => {
    const bytes = await freeBytesIn(directory).catch(() => 0);
    if (bytes < 0) full.abort(problem);
  };
  const timer = setInterval(() => void poll(), sourceLimits.freeSpacePollMs);
  try {
    return await work(AbortSignal.any([signal, full.signal]));
  } finally {
    clearInterval(timer);
    full.signal.throwIfAborted();
  }
}
