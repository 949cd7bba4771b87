// Says when a disk is so full that kept data must give way to the apps.

import { readDiskSpaceSync } from '../../../src/platform/fs/disk-space.ts';
import { copierLimits } from '../copier/limits.ts';
import { unlessUnreadable } from '../directories.ts';

function hasLessThan(root: string, bytesOf: (shareBytes: number) => number): boolean {
  const space = unlessUnreadable(() => readDiskSpaceSync(root));
  return space !== undefined && space.freeBytes < bytesOf(space.sizeBytes * copierLimits.reserveShare);
}

export const isGettingFull = (root: string): boolean =>
  hasLessThan(root, (shareBytes) => Math.min(copierLimits.roomyBytes, shareBytes));

/** Copies leave a reserve, so only other programs can have used half of it. */
export const isNearlyFull = (root: string): boolean =>
  hasLessThan(root, (shareBytes) => Math.min(copierLimits.reserveBytes, shareBytes) / 2);
