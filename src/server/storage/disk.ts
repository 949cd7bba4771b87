// The port for the log's file operations. Tests and simulations substitute a disk that crashes, tears writes
// and lies.
// D1. Written data is durable once `datasync` of its file has resolved, and a file's name once
//     `syncDirectory` of its directory has. Before that, a crash may keep all, some or none of it. A
//     write-through file needs no `datasync`: each `write` implies one.
// D2. After a failed `datasync`, data of that file that was not already durable cannot be trusted, even if
//     reads return it (ATC'20, "Can Applications Recover from fsync Failures?").
// D3. Any rejection may be a disk error; only `open` for reading reports a missing file, as undefined.

import { join } from 'node:path';

export interface DiskFile {
  /** In bytes. */
  size(): Promise<number>;
  /** Fills `into` from byte `position`. Returns the bytes read: fewer only at the end of the file. */
  read(into: Uint8Array, position: number): Promise<number>;
  /** Writes all of `bytes` at byte `position`. */
  write(bytes: Uint8Array, position: number): Promise<void>;
  /** Makes the contents and the size durable. */
  datasync(): Promise<void>;
  /** Whether its path still refers to this file, which was neither deleted nor replaced. */
  isInPlace(): Promise<boolean>;
  close(): Promise<void>;
}

export interface Disk {
  /**
   * Durably creates a directory and its missing parents, readable only by the owner. It may already exist.
   */
  makeDirectory(path: string): Promise<void>;
  /** Names of the files in a directory, in no particular order. */
  list(directory: string): Promise<readonly string[]>;
  /** Undefined when there is no such file. */
  openToRead(path: string): Promise<DiskFile | undefined>;
  /** Creates the file if necessary, without truncating it. */
  openToWrite(path: string): Promise<DiskFile>;
  /** The same, written through. */
  openToWriteThrough(path: string): Promise<DiskFile>;
  unlink(path: string): Promise<void>;
  /** Recursive; a power cut may leave part of it. The directory may be missing. */
  removeDirectory(path: string): Promise<void>;
  /** Atomic, within one directory; replaces any file of that name. */
  rename(from: string, to: string): Promise<void>;
  syncDirectory(directory: string): Promise<void>;
  /** Bytes that can still be written to the disk that holds this directory. */
  freeBytes(directory: string): Promise<number>;
}

/** The whole file, or undefined when there is none. */
export async function readWhole(disk: Disk, path: string): Promise<Buffer | undefined> {
  const file = await disk.openToRead(path);
  if (file === undefined) return undefined;
  try {
    const content = Buffer.allocUnsafe(await file.size());
    return content.subarray(0, await file.read(content, 0));
  } finally {
    await file.close();
  }
}

/** Replaces a small file, durably: a crash leaves either the old or the new one. */
export async function replaceWhole(
  disk: Disk,
  file: { readonly directory: string; readonly name: string; readonly bytes: Buffer },
): Promise<void> {
  const { directory, name, bytes } = file;
  const besideName = `${name}.new`;
  const beside = join(directory, besideName);
  const names = await disk.list(directory);
  if (names.includes(besideName)) await disk.unlink(beside); // left by an interrupted write
  const written = await disk.openToWrite(beside);
  try {
    await written.write(bytes, 0);
    await written.datasync();
  } finally {
    await written.close();
  }
  await disk.rename(beside, join(directory, name));
  await disk.syncDirectory(directory);
}
