// Takes files away from the service user, who owned everything before the users were split, and whose processes keep running meanwhile.
//
// O1. Root follows only links that root owns.
// O2. A directory is taken before its entries are examined, so the service user can no longer replace them.

import * as fs from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { OrionError } from '../../lib/errors.ts';
import type { Account } from './accounts.ts';
import { writeConfig } from './unit-writer.ts';

const sticky = 0o1000;

const isWritableBy = ({ uid, gid, mode }: fs.Stats, user: Account): boolean =>
  uid === user.uid || ((mode & sticky) === 0 && (mode & (gid === user.gid ? 0o022 : 0o002)) !== 0);

/** Throws CONFLICT if `user` could replace `path`, or could have made it a link (O1). `path` need not exist. */
export function assertOutOfReach(path: string, user: Account): void {
  const parent = dirname(path);
  if (parent === path) return;
  assertOutOfReach(parent, user);
  const above = fs.statSync(parent, { throwIfNoEntry: false });
  if (above !== undefined && isWritableBy(above, user)) {
    const hint = `run \`chown root: ${parent} && chmod go-w ${parent}\``;
    throw new OrionError('CONFLICT', `services can replace ${path}: ${hint}, and repeat the command`);
  }
  const found = fs.lstatSync(path, { throwIfNoEntry: false });
  if (found?.isSymbolicLink() !== true) return;
  const target = fs.readlinkSync(path);
  if (found.uid === 0) return assertOutOfReach(resolve(fs.realpathSync(parent), target), user);
  const hint = `if you made it, run \`chown -h root ${path}\`; otherwise remove it`;
  throw new OrionError('CONFLICT', `${path} is a link to ${target} that a service may have made: ${hint}`);
}

/** Gives a directory back to root if `user` can write it. Its entries keep their owners. */
export function reclaimDirectory(path: string, user: Account): void {
  assertOutOfReach(path, user);
  if (!isWritableBy(fs.statSync(path), user)) return;
  fs.chownSync(path, 0, 0);
  fs.chmodSync(path, 0o755);
}

/** The variables of a unit reach a process of root. Throws CONFLICT for a file to which `user` may have added some. */
export function reclaimVariables(path: string, user: Account): void {
  assertOutOfReach(path, user);
  const found = fs.statSync(path, { throwIfNoEntry: false });
  if (found === undefined || !isWritableBy(found, user)) return;
  const text = found.isFile() ? fs.readFileSync(path, 'utf8') : '?';
  const isPlain = /^(#[ -~]*|ORION_(ID|CLUSTER|ROLE|PEERS)=[!-~]*|)$/;
  // A new file, because a service may have the old one open.
  if (text.split('\n').every((line) => isPlain.test(line))) return writeConfig(path, text);
  const hint = `review it, run \`chown root: ${path} && chmod 644 ${path}\`, and repeat the command`;
  throw new OrionError('CONFLICT', `services can write ${path}, and it sets variables for root: ${hint}`);
}

/** Lets `reader` take the place of `user` for a configuration file, without the right to change it. */
export function reclaimConfig(path: string, user: Account, reader: Account): void {
  assertOutOfReach(path, user);
  const { uid, gid, mode } = fs.statSync(path);
  if (uid !== user.uid && gid !== user.gid) return;
  fs.chownSync(path, 0, reader.gid);
  fs.chmodSync(path, (mode & 0o004) | 0o640);
}

/**
 * Makes a directory and its content private to `owner`, and removes the symbolic links of `user`. The directory itself changes last, so
 * its owner shows whether an earlier call finished.
 */
export function handOver(directory: string, user: Account, owner: Account): void {
  fs.chownSync(directory, 0, 0); // O2
  fs.chmodSync(directory, 0o700);
  for (const name of fs.readdirSync(directory)) {
    const path = join(directory, name);
    const found = fs.lstatSync(path);
    if (found.isDirectory()) handOver(path, user, owner);
    // A hard link may be another name of any file on this disk.
    else if (found.isFile() && (found.nlink === 1 || found.uid === user.uid))
      fs.lchownSync(path, owner.uid, owner.gid);
    else if (found.isSymbolicLink() && found.uid === user.uid) fs.unlinkSync(path);
  }
  fs.chownSync(directory, owner.uid, owner.gid);
}
