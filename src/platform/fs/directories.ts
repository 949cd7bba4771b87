// Creates a directory and its parents one by one. Node's `recursive` loops forever where nothing can be created, such as below
// /proc.

import { existsSync, mkdirSync, statSync } from 'node:fs';
import { dirname } from 'node:path';

/**
 * Makes `path` and the parents that it lacks, each with `mode` (default 0777, less the umask); one that exists is fine.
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
