// Creates and lists directories.

import { existsSync, mkdirSync, readdirSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { isErrno, silentCode } from '../../lib/errors.ts';

/**
 * Makes `path` and the parents that it lacks, each with `mode` (default 0777, less the umask); one that exists is fine.
 * It creates them one by one: Node's `recursive` loops forever where nothing can be created, such as below /proc.
 * Throws what the system says: `ENOENT` where nothing can be made, `EACCES`, `EEXIST` for what is no directory, …
 */
export function makeDirectories(path: string, mode = 0o777): void {
  try {
    mkdirSync(path, { mode });
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EEXIST' && statSync(path).isDirectory()) return;
    const parent = dirname(path);
    if (code !== 'ENOENT' || existsSync(parent)) throw error;
    makeDirectories(parent, mode);
    makeDirectories(path, mode);
  }
}

/** Returns the names in a directory, and none if it is missing or unreadable. */
export function namesIn(directory: string): string[] {
  try {
    return readdirSync(directory);
  } catch (error) {
    if (isErrno(error, silentCode)) throw error;
    return [];
  }
}
