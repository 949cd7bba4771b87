// Gives files a second name in another directory, and removes the first. Hard links take no space or time, and a process that has a
// file open keeps writing to the same one. Both functions can be repeated. They run as the services' user (users/user-files.ts).

import * as fs from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isErrno } from '../../src/lib/errors.ts';
import { ignoreVanished } from './listing.ts';

/** `paths` has parents first. It replaces files in `to`. */
export async function linkFiles(from: string, to: string, paths: readonly string[]): Promise<void> {
  for (const path of paths) {
    const [source, target] = [join(from, path), join(to, path)];
    const [stats, present] = await Promise.all(
      [source, target].map((one) => fs.lstat(one).catch(ignoreVanished)),
    );
    if (stats === undefined || stats.ino === present?.ino) continue;
    if (stats.isDirectory()) {
      await fs.mkdir(target, { recursive: true, mode: stats.mode | 0o700 });
      continue;
    }
    await fs.rm(target, { force: true });
    await fs.mkdir(dirname(target), { recursive: true });
    await fs.link(source, target).catch(ignoreVanished);
  }
}

/** Directories that are not empty stay. */
export async function unlinkFiles(directory: string, paths: readonly string[]): Promise<void> {
  for (const path of paths.toReversed().map((one) => join(directory, one))) {
    try {
      await ((await fs.lstat(path)).isDirectory() ? fs.rmdir(path) : fs.unlink(path));
    } catch (error) {
      if (!isErrno(error, 'ENOENT', 'ENOTEMPTY', 'EACCES')) throw error;
    }
  }
}
