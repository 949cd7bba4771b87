// Two thresholds of free space, below which removal.ts and drafts.ts remove kept data so that the apps can
// still write.

import { readDiskSpaceSync } from '../../../src/platform/fs/disk-space.ts';
import { copierLimits } from '../copier/limits.ts';
import { unlessUnreadable } from '../directories.ts';

function hasLessThan(root: string, bytesOf: (shareBytes: number) => number): boolean {
  const space = unlessUnreadable(() => readDiskSpaceSync(root));
  return space !== undefined && space.freeBytes < bytesOf(space.sizeBytes * copierLimits.reserveShare);
}

/** The first threshold, at which precopies and all but the newest expiring full copy are removed. */
export const isGettingFull = (root: string): boolean =>
  hasLessThan(root, (shareBytes) => Math.min(copierLimits.roomyBytes, shareBytes));

/**
 * The second threshold: half of the reserve is used. Copies leave that reserve, so other programs have used
 * it.
 */
export const isNearlyFull = (root: string): boolean =>
  hasLessThan(root, (shareBytes) => Math.min(copierLimits.reserveBytes, shareBytes) / 2);
