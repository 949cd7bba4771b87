// Estimates the size of the data that a conversion copies, without a cluster.

import { lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { showsSnapshots } from '../../../platform/fs/zfs-snapshots.ts';

/** More files than this would delay the plan. */
const entriesMax = 200_000;

/** Undefined if there are too many files, or if this user may not read them. */
export function measure(paths: readonly string[]): number | undefined {
  const found = [...paths];
  let bytes = 0;
  try {
    for (const path of found) {
      const stats = lstatSync(path, { throwIfNoEntry: false });
      if (stats?.isDirectory() === true) {
        for (const name of readdirSync(path)) if (!showsSnapshots(path, name)) found.push(join(path, name));
      } else bytes += Math.min(stats?.size ?? 0, (stats?.blocks ?? 0) * 512); // A copy keeps the holes of a file.
      if (found.length > entriesMax) return undefined;
    }
    return bytes;
  } catch {
    return undefined;
  }
}
