// The capacity of this node for copies, by which the leader chooses holders, and how full the disks of its
// volumes are.

import { dirname } from 'node:path';
import { type Disk, volumeDisksMax } from '../../src/protocol/agent/usage.ts';
import { spaceOf } from '../shares/shares.ts';
import { copierLimits } from './copier/limits.ts';
import type { Place } from './places/place.ts';

/**
 * The free bytes of the place's disk, less the reserve that the copier keeps. Negative: it refuses copies.
 */
export async function spareBytesIn(place: Pick<Place, 'root' | 'problem'>): Promise<number> {
  if (process.platform !== 'linux' || place.problem !== undefined) return -1;
  return spareBytesOf(await spaceOf(place.root).catch(() => spaceOf(dirname(place.root))));
}

export function spareBytesOf({
  freeBytes,
  sizeBytes,
}: Readonly<Record<'freeBytes' | 'sizeBytes', number>>): number {
  const reserve = Math.min(copierLimits.reserveBytes, sizeBytes * copierLimits.reserveShare);
  return Math.floor(freeBytes - reserve);
}

/** The used and total bytes of the disks of `paths`, the fullest first. */
export async function usageOf(paths: readonly string[]): Promise<Disk[]> {
  const found = await Promise.all(paths.map((path) => spaceOf(path).catch(() => undefined)));
  return found
    .flatMap((one) =>
      one === undefined || one.sizeBytes === 0 ? [] : { used: one.usedBytes, size: one.sizeBytes },
    )
    .sort((a, b) => b.used / b.size - a.used / a.size)
    .slice(0, volumeDisksMax);
}
