// Makes an image *write-through*: each write to it is on the disk before it completes (M7 of
// src/model/volumes/mirrors.ts).
//
// The file gets the attribute `S`, so the kernel syncs each write of its loop device. Why not `barrier=0` for
// the ext4 in the image: the owner drops flushes at its DRBD device instead (K3 of drbd.ts), so no other
// mount of an image depends on the attribute.

import { basename } from 'node:path';
import { readOr } from '../../../src/platform/process/proc-files.ts';
import { findWeakness } from './support.ts';
import { script } from './tools.ts';

/** Returns why it cannot. `loop` is the image's device. Earlier writes still need a flush. */
export async function makeWriteThrough(file: string, loop: string): Promise<string | undefined> {
  // Through the page cache, a loop device would sync each 4 KiB by itself.
  const isDirect = readOr(`/sys/block/${basename(loop)}/loop/dio`).trim() === '1';
  const weakness = (await findWeakness(file)) ?? (isDirect ? undefined : 'its disk refuses direct I/O');
  if (weakness !== undefined) {
    await script('chattr -S "$1" 2> /dev/null || :', file);
    return weakness;
  }
  // fallocate waits for the writes that have begun without the attribute.
  await script(
    `has() { lsattr "$1" | grep -q '^[^ ]*S'; }
    has "$1" || { chattr +S "$1"; fallocate -l 4096 "$1"; }
    has "$1" || { echo 'its file system ignores chattr +S' >&2; exit 1; }`,
    file,
  );
  return undefined;
}
