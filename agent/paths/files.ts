// Reports whether this node has files at a path, so that a new service starts where its data is (src/features/paths/homes.ts).

import * as fs from 'node:fs/promises';
import { hostname } from 'node:os';
import { isErrno } from '../../src/lib/errors.ts';
import { showsSnapshots } from '../../src/platform/fs/zfs-snapshots.ts';
import { awaitedMountOf } from '../mounts/expected-mounts.ts';
import type { Location } from './locate.ts';

/**
 * A text that is equal on nodes which see the same files, or null without files. Undefined if that is unknown, as for a disk that is
 * not mounted.
 */
export async function identifyFiles(path: string, location: Location): Promise<string | null | undefined> {
  if (location.kind === 'unresponsive' || (await awaitedMountOf(path)) !== undefined) return undefined;
  if (location.kind !== 'found') return null;
  const stats = await fs.stat(location.path, { bigint: true });
  const hasFiles = stats.isDirectory() ? await hasEntries(location.path) : stats.isFile() && stats.size > 0n;
  if (!hasFiles) return null;
  return location.isOnNetwork ? 'network' : `${await machineId()}:${stats.dev}:${stats.ino}`;
}

/** A directory that this agent may not read belongs to a program that has used it. */
async function hasEntries(directory: string): Promise<boolean> {
  try {
    for await (const { name } of await fs.opendir(directory))
      if (name !== 'lost+found' && !showsSnapshots(directory, name)) return true;
    return false;
  } catch (error) {
    if (isErrno(error, 'EACCES')) return true;
    throw error;
  }
}

/** Machines from one disk image have the same inodes, and may have the same name. */
const machineId = (): Promise<string> =>
  fs.readFile('/proc/sys/kernel/random/boot_id', 'utf8').then((id) => id.trim(), hostname);
