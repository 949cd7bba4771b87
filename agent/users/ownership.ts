// Moves files between root and the user of `--run-as` without following links.
//
// Root may use a path only if no other user can change any directory on it. So a tree is taken from the top down: once a directory belongs to
// root, its entries cannot be swapped any more.
//
// An agent that takes over a data directory deletes the symbolic links that it did not make there.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { isErrno } from '../../src/lib/errors.ts';
import type { SystemUser } from './users.ts';

const { O_DIRECTORY, O_NOFOLLOW, O_RDONLY } = fs.constants;

export interface Access {
  readonly mode: number;
  /** Default 0. */
  readonly gid?: number;
}

const entryAt = (path: string): fs.Stats | undefined => fs.lstatSync(path, { throwIfNoEntry: false });

/** Makes `path` a directory of root, and deletes anything else of that name. Its parent is root's, or sticky. */
export function takeDirectory(path: string, { mode, gid = 0 }: Access): void {
  if (entryAt(path)?.isDirectory() === false) fs.unlinkSync(path);
  try {
    fs.mkdirSync(path, { mode: 0o700 });
  } catch (error) {
    if (!isErrno(error, 'EEXIST')) throw error;
  }
  const directory = fs.openSync(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
  try {
    fs.fchownSync(directory, 0, gid);
    fs.fchmodSync(directory, mode);
    // In a sticky parent, the previous owner could rename it until the chown.
    if (entryAt(path)?.ino !== fs.fstatSync(directory).ino) {
      throw new Error(`another process replaced the directory ${path}`);
    }
  } finally {
    fs.closeSync(directory);
  }
}

/**
 * Gives a file or a tree to root, and deletes the symbolic links and special files of other users in it. The parent of `path` is root's.
 * Directories become 0700. Files get `fileMode`; those further down keep their read permissions, which containers rely on.
 */
export function takeTree(path: string, fileMode?: number): void {
  const entry = entryAt(path);
  if (entry === undefined) return;
  if (entry.isDirectory()) {
    takeDirectory(path, { mode: 0o700 });
    for (const name of fs.readdirSync(path)) takeTree(join(path, name));
  } else if (entry.isFile()) {
    if (entry.uid === 0) return;
    fs.chownSync(path, 0, 0);
    fs.chmodSync(path, fileMode ?? entry.mode & 0o644);
  } else if (entry.uid !== 0) {
    fs.unlinkSync(path);
  }
}

/** Makes `path` a directory of `user`. Its parent is root's. */
export function giveDirectory(path: string, { uid, gid }: SystemUser, mode: number): void {
  if (entryAt(path)?.isDirectory() !== true) {
    fs.rmSync(path, { force: true });
    fs.mkdirSync(path, { mode });
  }
  fs.lchownSync(path, uid, gid);
}

/** Lets only this group pass through a directory of root. It writes only what differs. */
export function openOnlyTo(gid: number, directory: string): void {
  const stats = fs.statSync(directory);
  if (stats.gid !== gid) fs.chownSync(directory, 0, gid);
  if ((stats.mode & 0o777) !== 0o710) fs.chmodSync(directory, 0o710);
}

/** Replaces `path` with a new private file of `user`, or of the agent without one. */
export function createFileFor(user: SystemUser | undefined, path: string, data: string | Uint8Array): void {
  fs.rmSync(path, { force: true });
  fs.writeFileSync(path, data, { mode: 0o600, flag: 'wx' });
  if (user !== undefined) fs.lchownSync(path, user.uid, user.gid);
}
