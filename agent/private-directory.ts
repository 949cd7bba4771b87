// Creates private directories in locations that all users share.

import * as fs from 'node:fs';
import { isErrno } from '../src/lib/errors.ts';

/** Creates directories that only this user can access. Throws if another user owns one or can write to it. */
export function makePrivate(...directories: readonly string[]): void {
  for (const path of directories) {
    try {
      fs.mkdirSync(path, { mode: 0o700 });
    } catch (error) {
      if (!isErrno(error, 'EEXIST')) throw error;
    }
    const found = fs.lstatSync(path);
    const isOwn = found.isDirectory() && found.uid === process.getuid?.() && (found.mode & 0o027) === 0;
    if (!isOwn) throw new Error(`${path} belongs to another user, or is not private: remove it`);
  }
}

/** Any user can create a directory in a shared location, so its name proves nothing. */
export function isOwnDirectory(path: string): boolean {
  const found = fs.lstatSync(path, { throwIfNoEntry: false });
  return found?.isDirectory() === true && found.uid === process.getuid?.();
}
