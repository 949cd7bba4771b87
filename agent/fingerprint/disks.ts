// Reads the machine's disks from the kernel.

import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import type { MachineFacts } from '../../src/model/scheduling/machine-facts.ts';
import { readDiskSpace } from '../../src/platform/fs/disk-space.ts';
import { isOnShare } from '../shares/shares.ts';

type Disk = MachineFacts['disks'][number];

const disksMax = 64;
/** Of one ZFS pool. Docker creates a dataset for each container. */
const datasetsMax = 128;

/** `root`: where /proc and /sys are. */
export async function findDisks(root = '/'): Promise<Disk[]> {
  const mounts = await readText(join(root, 'proc/self/mounts'));
  /** By device. Only its first mount counts. */
  const paths = new Map<string, string>();
  /** The mounts of the datasets of each ZFS pool. */
  const pools = new Map<string, Map<string, string>>();
  for (const line of mounts.split('\n')) {
    const [device = '', path = '', type] = line.split(' ').map(unescaped);
    // Skip network file systems, which may hang.
    const isDisk = device.startsWith('/dev/') && !/^\/dev\/(loop|ram|zram|fuse)/.test(device);
    if (isDisk && !paths.has(device) && !isOnShare(path)) paths.set(device, path);
    if (type !== 'zfs' || device.includes('@')) continue; // Snapshots are mounted on demand.
    const [pool = ''] = device.split('/');
    const datasets = pools.get(pool) ?? new Map<string, string>();
    if (datasets.size < datasetsMax && !datasets.has(device)) pools.set(pool, datasets.set(device, path));
  }
  const found = await Promise.all(
    [...paths].slice(0, disksMax).map(async ([device, path]): Promise<readonly Disk[]> => {
      const stat = await readDiskSpace(path).catch(() => undefined);
      if (stat === undefined || path.length > 1_024) return [];
      return [{ path, bytes: stat.sizeBytes, kind: await kindOf(device, root) }];
    }),
  );
  const ofPools = await Promise.all(
    [...pools.values()].slice(0, disksMax).map((one) => poolOf([...one.values()])),
  );
  return [...found, ...ofPools]
    .flat()
    .slice(0, disksMax)
    .toSorted((a, b) => (a.path < b.path ? -1 : 1));
}

/** A pool counts as one disk, at its shortest path. Each dataset reports its own data, and the free space that all share. */
async function poolOf(paths: readonly string[]): Promise<readonly Disk[]> {
  const all = await Promise.all(paths.map((path) => readDiskSpace(path).catch(() => undefined)));
  const stats = all.filter((one) => one !== undefined);
  const [path = ''] = paths.toSorted((a, b) => a.length - b.length);
  if (stats.length === 0 || path.length > 1_024) return [];
  const used = stats.reduce((bytes, { usedBytes }) => bytes + usedBytes, 0);
  return [
    { path, bytes: used + Math.max(...stats.map((one) => one.sizeBytes - one.usedBytes)), kind: 'other' },
  ];
}

async function kindOf(device: string, root: string): Promise<Disk['kind']> {
  const name = basename(await fs.promises.realpath(device).catch(() => device));
  const directory = await fs.promises.realpath(join(root, 'sys/class/block', name)).catch(() => '');
  // A partition has no queue of its own.
  const own = await readText(join(directory, 'queue/rotational'));
  const rotational = (own || (await readText(join(directory, '../queue/rotational')))).trim();
  if (rotational === '') return 'other';
  return rotational === '0' ? 'ssd' : 'hdd';
}

/** The kernel escapes whitespace in octal, such as `\040`. */
const unescaped = (text: string): string =>
  text.replace(/\\([0-7]{3})/g, (_, code: string) => String.fromCharCode(Number.parseInt(code, 8)));

const readText = async (path: string): Promise<string> => fs.promises.readFile(path, 'utf8').catch(() => '');
