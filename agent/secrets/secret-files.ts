// Secret files. Each is kept in memory, with a symbolic link to it at the path that the service asks for.
//
// F1. Only the service user can read them, and they are removed with the replica. Without /dev/shm, they are in the agent's
//     directory.
// F2. Replicas of one service on a node share the link's path. It points to the replica that started last, and moves to a
//     remaining one when that ends.
// F3. A starting agent removes the files of agents that no longer exist.

import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { namesIn } from '../../src/platform/fs/directories.ts';
import { replaceFile } from '../../src/platform/fs/durable-file.ts';
import { removeTreeSync } from '../../src/platform/fs/remove-tree.ts';
import { makePrivate } from '../private-directory.ts';
import { takeDirectory } from '../users/ownership.ts';
import type { SystemUser } from '../users/users.ts';

const memory = '/dev/shm';
const prefix = 'orion-secrets-';
/** A link to the agent's directory, next to those of the replicas (F3). */
const ownerName = '.agent';

export interface SecretFiles {
  /** Of the workload. */
  readonly path: string;
  readonly files: readonly { readonly secret: string; readonly path: string }[];
}

/** F1; below it, each replica has a directory. */
export const secretDirectory = (agentId: string, agentDirectory: string): string =>
  fs.existsSync(memory) ? join(memory, `${prefix}${agentId}`) : join(agentDirectory, 'secrets');

/** Lets replicas find each other's files (F2). */
const nameOf = (place: string): string => createHash('sha256').update(place).digest('hex').slice(0, 32);

/** Creates the directory for an agent's files. Throws if another user has created it. */
export function makeSecretDirectory(
  directory: string,
  agentDirectory: string,
  user: SystemUser | undefined,
): void {
  if (user === undefined) makePrivate(directory);
  else takeDirectory(directory, { mode: 0o751, gid: user.gid });
  const owner = join(directory, ownerName);
  if (fs.lstatSync(owner, { throwIfNoEntry: false }) === undefined) fs.symlinkSync(agentDirectory, owner);
}

/** F3. Also removes the files of removed replicas. */
export function pruneSecretFiles(own: string, isAssigned: (assignmentId: string) => boolean): void {
  for (const name of namesIn(own)) {
    if (name !== ownerName && !isAssigned(decodeURIComponent(name))) removeTreeSync(join(own, name));
  }
  for (const name of namesIn(memory).filter((one) => one.startsWith(prefix))) {
    const directory = join(memory, name);
    if (fs.lstatSync(directory, { throwIfNoEntry: false })?.uid !== process.getuid?.()) continue;
    const isEmpty = namesIn(directory).length === 0;
    if (directory === own || isEmpty || fs.existsSync(join(directory, ownerName))) continue;
    try {
      removeTreeSync(directory);
    } catch {
      // Another agent that starts at the same time removes it, too. The next start removes what is left.
    }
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
      // A starting replica writes its file first and then its link, which may be the one just removed.
      const late = findOther(own);
      if (late !== undefined) link(late, place);
    } catch {
      // The path is missing, or is not a link.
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
