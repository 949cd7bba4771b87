// Secrets as files: each is kept in memory, and a symbolic link leads to it from where the service wants it.
//
// F1. They are readable by the user of services alone, and go with the replica. Where the system has no
//     /dev/shm, they stand in the agent's directory.
// F2. Replicas of one service on a node have links of the same path. A link leads to the replica that started last, and when that one
//     goes, to another one that is left.
// F3. Files of agents that did not return go when another agent starts.

import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { replaceFile } from '../../src/platform/fs/durable-file.ts';
import { makePrivate } from '../private-directory.ts';
import { removeTree, takeDirectory } from '../users/ownership.ts';
import type { SystemUser } from '../users/users.ts';

const memory = '/dev/shm';
const prefix = 'orion-secrets-';
/** Beside the directories of replicas: a link to that of the agent (F3). */
const ownerName = '.agent';

export interface SecretFiles {
  /** Of the workload. */
  readonly path: string;
  readonly files: readonly { readonly secret: string; readonly path: string }[];
}

/** F1; below it, each replica has a directory. */
export const secretDirectory = (agentId: string, agentDirectory: string): string =>
  fs.existsSync(memory) ? join(memory, `${prefix}${agentId}`) : join(agentDirectory, 'secrets');

/** By which replicas find each other's files (F2). */
const nameOf = (place: string): string => createHash('sha256').update(place).digest('hex').slice(0, 32);

/** Makes the directory of an agent's files. Throws if somebody else has made it. */
export function makeSecretDirectory(
  directory: string,
  agentDirectory: string,
  user: SystemUser | undefined,
): void {
  if (user === undefined) makePrivate(directory);
  else takeDirectory(directory, { mode: 0o750, gid: user.gid });
  const owner = join(directory, ownerName);
  if (fs.lstatSync(owner, { throwIfNoEntry: false }) === undefined) fs.symlinkSync(agentDirectory, owner);
}

/** F3. Also removes what is left of replicas that are no more. */
export function pruneSecretFiles(own: string, isAssigned: (assignmentId: string) => boolean): void {
  for (const name of namesIn(own)) {
    if (name !== ownerName && !isAssigned(decodeURIComponent(name))) removeTree(join(own, name));
  }
  for (const name of namesIn(memory).filter((one) => one.startsWith(prefix))) {
    const directory = join(memory, name);
    if (fs.lstatSync(directory, { throwIfNoEntry: false })?.uid !== process.getuid?.()) continue;
    const isEmpty = namesIn(directory).length === 0;
    if (directory !== own && !isEmpty && !fs.existsSync(join(directory, ownerName))) removeTree(directory);
  }
}

/** None of a directory that is not there, or not this user's. */
function namesIn(directory: string): readonly string[] {
  try {
    return fs.readdirSync(directory);
  } catch {
    return [];
  }
}

/** Keeps `data` in `directory` for the file at `place`, whose directory exists, and links to it from there. */
export function putSecretFile(directory: string, place: string, data: Uint8Array): void {
  const file = join(directory, nameOf(place));
  replaceFile(file, data);
  link(file, place);
}

function link(file: string, place: string): void {
  const beside = `${file.replaceAll('/', '-').slice(-100)}.orion`;
  const temporary = join(dirname(place), `.${beside}`);
  fs.rmSync(temporary, { force: true });
  fs.symlinkSync(file, temporary);
  fs.renameSync(temporary, place);
}

/** Removes the files in a replica's `directory`, and their links (F2). */
export function unlinkSecretFiles(directory: string, { path, files }: SecretFiles): void {
  for (const wanted of files) {
    const place = resolve(path, wanted.path);
    const own = join(directory, nameOf(place));
    fs.rmSync(own, { force: true });
    try {
      if (fs.readlinkSync(place) !== own) continue;
      const other = findOther(own);
      if (other !== undefined) {
        link(other, place);
        continue;
      }
      fs.unlinkSync(place);
      // A replica that starts now puts its file first, and then the link: that may have been the one that went.
      const late = findOther(own);
      if (late !== undefined) link(late, place);
    } catch {
      // Something else stands there, or nothing.
    }
  }
}

/** The file of another replica for the same place. */
function findOther(own: string): string | undefined {
  const all = dirname(dirname(own));
  const name = own.slice(dirname(own).length + 1);
  return fs
    .readdirSync(all)
    .map((replica) => join(all, replica, name))
    .find((file) => file !== own && fs.existsSync(file));
}
