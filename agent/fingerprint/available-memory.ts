// The memory that programs can get without swapping: what is free, and the caches that the kernel gives up on demand.

import { freemem, totalmem } from 'node:os';
import { readOr } from '../../src/platform/process/proc-files.ts';

/** In bytes. `read` gives the text of a file in /proc. */
export function availableMemory(read = readOr): number {
  const kibibytes = /^MemAvailable:\s+(\d+) kB$/m.exec(read('/proc/meminfo'))?.[1];
  const bytes = kibibytes === undefined ? freemem() : Number(kibibytes) * 1_024;
  return Math.min(totalmem(), bytes + spareZfsCache(read));
}

/** Linux counts the cache of ZFS as used, although it shrinks to `c_min`. */
function spareZfsCache(read: typeof readOr): number {
  const stats = read('/proc/spl/kstat/zfs/arcstats');
  // A system container sees the cache of its host, but only its own memory.
  if (stats === '' || / \/proc\/meminfo .* - fuse/.test(read('/proc/self/mountinfo'))) return 0;
  const valueOf = (name: string): number =>
    Number(new RegExp(String.raw`^${name} +\d+ +(\d+)$`, 'm').exec(stats)?.[1] ?? 0);
  return Math.max(0, valueOf('size') - valueOf('c_min'));
}
