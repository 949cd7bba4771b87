// Puts one file, link or directory into a volume whose services run.
//
// - It appears with one rename, complete and with its owner. A crash can leave the temporary name, which the
//   next restore reuses.
// - A service can swap any name at any moment. So owners, modes and attributes are set through handles, and
//   no link is followed.

import * as fs from 'node:fs';
import { isErrno } from '../../../src/lib/errors.ts';
import { MiB } from '../../../src/lib/limits.ts';
import { isRoot, mtimeInSeconds } from '../copier/applier.ts';
import { writeAttributes } from '../copier/attributes.ts';
import { type Entry, hasSameStamp, parentOf, separator } from '../copier/entry.ts';
import { syncFile, writeAll } from '../copier/frames.ts';
import { handlePath, type Tree } from '../copier/tree.ts';
import type { Work } from '../copier/work.ts';
import { isHole } from './parcel.ts';
import { changedMeanwhile, readBlocks } from './sources.ts';

const { O_CREAT, O_DIRECTORY, O_EXCL, O_NOFOLLOW, O_WRONLY } = fs.constants;

export const temporaryName = '.orion-restore-5c1e7a90';

/** So much is written long before an aborted job is killed (helper.ts). */
const overwrittenBytesMax = 8 * MiB;

export interface Step {
  readonly entry: Entry;
  /** What the volume has at its path. */
  readonly former: Entry | undefined;
  /** The staged content of a file. */
  readonly content: string;
}

/** Throws CONFLICT if the volume no longer has `former`, since only that was kept. */
export async function install(tree: Tree, { entry, former, content }: Step, work: Work): Promise<void> {
  const temporary = parentOf(entry.path) + separator + temporaryName;
  removeTemporary(tree.at(temporary));
  const handle = create(tree, temporary, entry);
  try {
    if (entry.kind === 'file') await fill(handle, content, entry, work);
    await setMetadata(handle, entry, work);
    await work.yield();
    work.throwIfEnded();
    if (!isUnchanged(tree.entryAt(entry.path), former)) throw changedMeanwhile(entry.path);
    fs.renameSync(tree.at(temporary), tree.at(entry.path));
  } finally {
    fs.closeSync(handle);
    removeTemporary(tree.at(temporary));
  }
}

/** Whether {@link overwrite} can give the file at its path the content of `entry`. Its further names would change, too. */
export const canOverwrite = (tree: Tree, { path, kind, size }: Entry): boolean =>
  kind === 'file' && size <= overwrittenBytesMax && fs.lstatSync(tree.at(path)).nlink === 1;

/**
 * Like {@link install}, but keeps the inode, for a file that a container has mounted. The file is never empty,
 * and no abort comes between its writes. Only a crash between them can leave a mix of both versions.
 */
export async function overwrite(tree: Tree, { entry, former, content }: Step, work: Work): Promise<void> {
  const data = fs.readFileSync(content);
  work.throwIfEnded();
  const found = former && isUnchanged(tree.entryAt(entry.path), former) && tree.handleOfEntry(former);
  if (typeof found !== 'number') throw changedMeanwhile(entry.path);
  const handle = fs.openSync(handlePath(found), O_WRONLY);
  fs.closeSync(found);
  try {
    const { size } = fs.fstatSync(handle);
    try {
      writeAll(handle, data.subarray(size), size); // A full disk shows here, before any old byte is gone.
    } catch (error) {
      fs.ftruncateSync(handle, size);
      throw error;
    }
    writeAll(handle, data.subarray(0, size), 0);
    fs.ftruncateSync(handle, data.length);
    await setMetadata(handle, entry, work);
  } finally {
    fs.closeSync(handle);
  }
}

/** The ctime does not count: it also changes when another name of the file is replaced. */
const isUnchanged = (now: Entry | undefined, former: Entry | undefined): boolean =>
  now === undefined || (former !== undefined && hasSameStamp(now, { ...former, ctimeNs: now.ctimeNs }));

function create(tree: Tree, temporary: string, { kind, path, target }: Entry): number {
  const name = tree.at(temporary);
  if (kind === 'file') return fs.openSync(name, O_WRONLY | O_CREAT | O_EXCL, 0o600);
  if (kind === 'directory') {
    fs.mkdirSync(name, 0o700);
    return fs.openSync(name, O_DIRECTORY | O_NOFOLLOW);
  }
  fs.symlinkSync(Buffer.from(target, 'latin1'), name);
  const handle = tree.handleOf(temporary);
  if (handle === undefined || !fs.fstatSync(handle).isSymbolicLink()) throw changedMeanwhile(path);
  return handle;
}

/** Copies, since a subvolume, a device or a mount in the volume allows no rename. */
async function fill(file: number, content: string, entry: Entry, work: Work): Promise<void> {
  const staged = fs.openSync(content, 'r');
  try {
    fs.rmSync(content);
    let position = 0;
    for (const data of readBlocks(staged, entry)) {
      if (!isHole(data)) writeAll(file, data, position);
      position += data.length;
      if (work.isDue) await work.yield();
    }
    fs.ftruncateSync(file, entry.size);
  } finally {
    fs.closeSync(staged);
  }
}

/** In this order, since a change of the owner clears setuid bits and capabilities. */
async function setMetadata(handle: number, entry: Entry, work: Work): Promise<void> {
  const own = handlePath(handle);
  if (isRoot()) fs.chownSync(own, entry.uid, entry.gid);
  fs.utimesSync(own, mtimeInSeconds(entry), mtimeInSeconds(entry));
  if (entry.kind === 'symlink') return;
  // A setuid bit must not pass to another owner.
  fs.fchmodSync(handle, fs.fstatSync(handle).uid === entry.uid ? entry.mode : entry.mode & 0o777);
  // Also without attributes, to remove an ACL that it has inherited from its directory.
  await writeAttributes({ handleOf: () => fs.openSync(own, 'r') }, [entry], work);
  await syncFile(own);
}

function removeTemporary(name: Buffer): void {
  try {
    fs.unlinkSync(name);
  } catch (error) {
    if (isErrno(error, 'EISDIR')) fs.rmdirSync(name);
    else if (!isErrno(error, 'ENOENT')) throw error;
  }
}
