// Unpacks an archive of mounted files (src/model/services/mounted-files.ts) as a container must see it.
//
// U1. They are unpacked into the container's private directory. All links in it lead to places within it (src/platform/tar/link-target.ts).
// U2. Entries get their modes and numeric owners. One with `ownerMark` goes to the container's user, unless that is root.
// U3. An agent that is not root cannot set owners, and a rootless engine maps them. There, an entry that is not root's becomes readable
//     for every user of the container.
// U4. An engine cannot create a mount point within a read-only mount, so this code does.

import * as fs from 'node:fs';
import { join, posix } from 'node:path';
import { Readable } from 'node:stream';
import { mountedFileLimits, ownerMark } from '../../model/services/mounted-files.ts';
import { EntryFilter } from './entry-filter.ts';
import type { ReadEntry } from './next-entry.ts';
import { unpackArchive } from './tar.ts';

interface Owner {
  readonly uid: number;
  readonly gid: number;
}

export interface UnpackingPlace {
  /** The container's private directory, into which the files are unpacked (U1). */
  readonly directory: string;
  /** The owner of the engine's socket. */
  readonly engineUser: Owner;
  /** The container's user. Resolves with undefined for root. */
  readonly findUser: () => Promise<Owner | undefined>;
}

/** One without a source is a directory. */
export interface InnerMount {
  readonly source?: string;
  readonly target: string;
  readonly isTmpfs?: true;
}

/** `name`: that of the file or directory in `place`. */
export async function unpackMounted(tar: Buffer, name: string, place: UnpackingPlace): Promise<void> {
  const { directory, engineUser, findUser } = place;
  const limits = { bytesMax: tar.length, entriesMax: mountedFileLimits.entriesMax, as: name };
  await unpackArchive(Readable.from([tar]), directory, limits);
  for await (const entry of new EntryFilter(Readable.from([tar]), limits).entries()) {
    const path = join(directory, entry.path);
    if (fs.lstatSync(path).isSymbolicLink()) continue;
    const user = (entry.mode & ownerMark) === 0 ? undefined : await findUser();
    setAccess(path, entry, { user: user?.uid === 0 ? undefined : user, engineUser });
  }
}

/** The paths of its files and links, relative to the mount. That of a mounted file is empty. */
export async function filesInMounted(tar: Buffer): Promise<readonly string[]> {
  const limits = { bytesMax: tar.length, entriesMax: mountedFileLimits.entriesMax };
  const paths: string[] = [];
  for await (const { kind, path } of new EntryFilter(Readable.from([tar]), limits).entries())
    if (kind !== 'folder') paths.push(path.split('/').slice(1).join('/'));
  return paths;
}

function setAccess(
  path: string,
  { kind, mode, stamp }: ReadEntry,
  { user, engineUser }: { readonly user: Owner | undefined; readonly engineUser: Owner },
): void {
  const isRoot = process.getuid?.() === 0;
  if (isRoot && engineUser.uid === 0) {
    fs.chownSync(path, user?.uid ?? stamp.uid, stamp.gid); // U2
    return fs.chmodSync(path, mode & 0o777);
  }
  if (isRoot) fs.chownSync(path, engineUser.uid, engineUser.gid);
  const belongsToRoot = (mode & ownerMark) === 0 ? stamp.uid + stamp.gid === 0 : user === undefined;
  const forOthers = belongsToRoot ? 0 : ((mode >> 6) & 0o5) * 0o11; // U3
  const forRemoval = kind === 'folder' ? 0o700 : 0;
  fs.chmodSync(path, (mode & 0o777) | forOthers | forRemoval);
}

/** U4. Does nothing unless `inner` is below `outer`. */
export function createMountPoint(
  outer: { readonly source: string; readonly target: string },
  inner: InnerMount,
): void {
  const names = posix.relative(outer.target, posix.resolve('/', inner.target)).split('/');
  if (names[0] === '' || names[0] === '..') return;
  // The file of a secret is written later.
  const isFile =
    inner.source !== undefined &&
    fs.statSync(inner.source, { throwIfNoEntry: false })?.isDirectory() !== true;
  let path = outer.source;
  for (const [at, name] of names.entries()) {
    path = join(path, name);
    const needsFile = isFile && at === names.length - 1;
    const found = fs.statSync(path, { throwIfNoEntry: false });
    if (found !== undefined && !(needsFile && found.isDirectory())) continue;
    if (found !== undefined) fs.rmdirSync(path); // The placeholder of an excluded path that did not exist.
    if (needsFile) fs.writeFileSync(path, '');
    else fs.mkdirSync(path);
    fs.chmodSync(path, needsFile ? 0o644 : 0o755);
  }
  // A tmpfs takes the mode of its mount point.
  if (inner.isTmpfs === true && fs.lstatSync(path).isDirectory()) fs.chmodSync(path, 0o1777);
}
