// The capacity of this node for copies, by which the leader chooses holders, and how full the disks of its volumes are.

import { statfs } from 'node:fs/promises';
import { dirname } from 'node:path';
import { type Disk, volumeDisksMax } from '../../src/protocol/agent/usage.ts';
import { copierLimits } from './copier/limits.ts';
import type { Place } from './places/place.ts';

/** The free bytes of the place's disk, less the reserve that the copier keeps. Negative: it refuses copies. */
export async function spareBytesIn(place: Pick<Place, 'root' | 'problem'>): Promise<number> {
  if (process.platform !== 'linux' || place.problem !== undefined) return -1;
  const { bavail, blocks, bsize } = await statfs(place.root).catch(() => statfs(dirname(place.root)));
  const reserve = Math.min(copierLimits.reserveBytes, blocks * bsize * copierLimits.reserveShare);
  return Math.floor(bavail * bsize - reserve);
}

/** The fullest first. */
export async function usageOf(paths: readonly string[]): Promise<Disk[]> {
  const found = await Promise.all(paths.map((path) => statfs(path).catch(() => undefined)));
  return found
    .flatMap((one) =>
      one === undefined || one.blocks === 0
        ? []
        : { used: (one.blocks - one.bfree) * one.bsize, size: one.blocks * one.bsize },
    )
    .sort((a, b) => b.used / b.size - a.used / a.size)
    .slice(0, volumeDisksMax);
}
