// Creates private directories in locations that all users share.

import * as fs from 'node:fs';
import { isErrno } from './files.ts';

/** Makes directories for their user alone. Throws if another user owns one or can write it. */
export function makePrivate(...directories: readonly string[]): void {
  for (const path of directories) {
    try {
      fs.mkdirSync(path, { mode: 0o700 });
    } catch (error) {
      if (!isErrno(error, 'EEXIST')) throw error;
    }
    const found = fs.lstatSync(path);
    const isOwn = found.isDirectory() && found.uid === process.getuid?.() && (found.mode & 0o027) === 0;
    if (!isOwn) throw new Error(`${path} belongs to somebody else: remove it`);
  }
}
