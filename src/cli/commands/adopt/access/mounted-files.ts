// Reads the configuration that a container mounts from this machine.

import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { MiB } from '../../../../lib/limits.ts';
import { isWithin } from '../../../../lib/posix-path.ts';
import type { Program } from './programs.ts';

const filesMax = 500;
const fileBytesMax = MiB;

/** The texts of the files at or below `path` in the container, by their paths there, if those match `names`. Undefined if they cannot all be read. */
export function mountedFilesOf(
  { mounts }: Program,
  path: string,
  names: RegExp,
): ReadonlyMap<string, string> | undefined {
  const files = new Map<string, string>();
  let visits = 0;
  const add = (source: string, target: string): boolean => {
    const stats = statSync(source, { throwIfNoEntry: false });
    visits += 1;
    if (visits > filesMax) return false;
    if (stats?.isFile() === true && stats.size <= fileBytesMax && names.test(target))
      files.set(target, readFileSync(source, 'utf8'));
    return (
      stats?.isDirectory() !== true ||
      readdirSync(source).every((name) => add(join(source, name), join(target, name)))
    );
  };
  try {
    // A deeper mount replaces the files of one above it.
    const isComplete = mounts
      .toSorted((a, b) => a.target.length - b.target.length)
      .every(({ source, target }) => {
        if (isWithin(target, [path])) return source !== undefined && add(source, target);
        return (
          !isWithin(path, [target]) ||
          (source !== undefined && add(join(source, relative(target, path)), path))
        );
      });
    return isComplete ? files : undefined;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === undefined) throw error;
    return undefined;
  }
}
