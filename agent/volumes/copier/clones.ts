// Gives a file the content of another one without copying it, on a file system with reflinks.
//
// ZFS before 2.3.4 refuses blocks that it has not committed yet (../../file-systems/zfs.ts). A small file is then copied. A large one
// gets a second try after a commit, and is copied only if it has changed again. So one busy file costs no copy of all the others.

import * as fs from 'node:fs';
import { isErrno, messageOf } from '../../../src/lib/errors.ts';
import { traitsOf } from '../../file-systems/traits.ts';
import { commitTransactions } from '../../file-systems/zfs.ts';
import { zeroBlock } from './blocks.ts';
import { writeAll } from './frames.ts';
import { copierLimits } from './limits.ts';
import { handlePath } from './tree.ts';
import type { Work } from './work.ts';

/** The file system has refused a snapshot or a reflink, as btrfs does for files without copy-on-write. */
export class CloneRefused extends Error {}

/** Closes `file`. `scratch` is a directory on the file system of `to`. */
export async function cloneFile(file: number, to: string, scratch: string, work: Work): Promise<void> {
  try {
    if (tryClone(file, to, scratch)) return;
    const { size } = fs.fstatSync(file);
    if (size > copierLimits.cheapReadBytes) {
      // Before the commit, since ZFS may read zeros from a clone over blocks that it is still freeing.
      fs.writeFileSync(to, '');
      await commitTransactions(scratch, work.signal);
      if (tryClone(file, to, scratch)) return;
    }
    await copy(file, to, size, work);
  } finally {
    fs.closeSync(file);
  }
}

/** False if it has blocks that ZFS has not committed. The error is EINVAL if others came before them. */
function tryClone(file: number, to: string, scratch: string): boolean {
  try {
    fs.copyFileSync(handlePath(file), to, fs.constants.COPYFILE_FICLONE_FORCE);
    return true;
  } catch (error) {
    if (!isErrno(error, 'EAGAIN', 'EINVAL') || !traitsOf(scratch).isZfs)
      throw new CloneRefused(messageOf(error));
    if (fs.existsSync(to)) fs.chmodSync(to, 0o600); // It has got the mode of `file`.
    return false;
  }
}

/** Keeps holes. */
async function copy(file: number, to: string, size: number, work: Work): Promise<void> {
  const buffer = Buffer.allocUnsafe(copierLimits.blockBytes);
  const target = fs.openSync(to, 'w', 0o600);
  try {
    for (let position = 0; position < size; position += buffer.length) {
      const data = buffer.subarray(0, fs.readSync(file, buffer, 0, buffer.length, position));
      if (!data.equals(zeroBlock.subarray(0, data.length))) {
        work.claim(data.length);
        writeAll(target, data, position);
      }
      if (work.isDue) await work.yield();
    }
    fs.ftruncateSync(target, size);
  } finally {
    fs.closeSync(target);
  }
}
