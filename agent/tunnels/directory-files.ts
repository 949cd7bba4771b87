// `orion cp` for process replicas, as tar streams. Links that lead out of the copied tree are refused, as in
// src/platform/tar/tar.ts.

import { stat } from 'node:fs/promises';
import { basename, dirname, resolve } from 'node:path';
import { Readable } from 'node:stream';
import { OrionError } from '../../src/lib/errors.ts';
import { limits } from '../../src/lib/limits.ts';
import { packDirectory, unpackArchive } from '../../src/platform/tar/tar.ts';

export async function isFolder(directory: string, path: string): Promise<boolean> {
  const stats = await stat(resolve(directory, path)).catch(() => undefined);
  return stats?.isDirectory() === true;
}

/** `path` is relative to `directory`, or absolute. Throws `NOT_FOUND`, and what `packDirectory` throws. */
export async function readFiles(directory: string, path: string): Promise<Readable> {
  const from = resolve(directory, path);
  const name = basename(from);
  if (name === '')
    throw new OrionError('INVALID', 'Cannot copy the root directory of a node: name a subdirectory.');
  const exists = await stat(from).catch(() => undefined);
  if (exists === undefined) throw new OrionError('NOT_FOUND', `${from} does not exist on this node.`);
  const packed = await packDirectory(dirname(from), {
    only: { name, as: name },
    isCopy: true,
    entriesMax: limits.copyEntriesMax,
  });
  return Readable.from(packed.read(), { objectMode: false });
}

/** Throws `NOT_FOUND`, and what `unpackArchive` throws. */
export async function writeFiles(directory: string, path: string, tar: Readable): Promise<void> {
  const into = resolve(directory, path);
  if (!(await isFolder(directory, path))) {
    throw new OrionError('NOT_FOUND', `The directory ${into} does not exist on this node.`);
  }
  await unpackArchive(tar, into, { bytesMax: limits.copyBytesMax, entriesMax: limits.copyEntriesMax });
}
