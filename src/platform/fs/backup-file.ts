// Saves a backup as a file, which appears only once it is verified and durable. A failure keeps an older file of that name.

import { type FileHandle, open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { present } from '../../lib/assert.ts';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { type BackupHeader, readBackup } from '../../protocol/backup.ts';
import { fsyncDirectory } from './durable-file.ts';

export interface SavedBackup {
  readonly header: BackupHeader;
  readonly bytes: number;
}

export async function saveBackupFile(
  path: string,
  content: AsyncIterable<Uint8Array>,
  append = (file: FileHandle, piece: Uint8Array): Promise<void> => file.writeFile(piece),
): Promise<SavedBackup> {
  const partial = `${path}.partial`;
  const file = await open(partial, 'w', 0o600).catch((error: unknown) => {
    throw new OrionError('USAGE', `${partial} cannot be written: ${messageOf(error)}`);
  });
  async function* copy(): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const piece of content) {
      await append(file, piece);
      yield piece;
    }
  }
  const copied = copy();
  try {
    let header: BackupHeader | undefined;
    let bytes = 0;
    for await (const part of readBackup(copied)) {
      if (part.kind === 'header') header = part.header;
      if (part.kind === 'end') bytes = part.bytes;
    }
    await file.sync();
    await rename(partial, path);
    await fsyncDirectory(dirname(path));
    return { header: present(header, 'a backup begins with its header'), bytes };
  } finally {
    await file.close();
    await rm(partial, { force: true });
    await copied.return();
  }
}

/** The same bytes in pieces of `size`; the last one may be smaller. */
export async function* batched(
  content: AsyncIterable<Uint8Array>,
  size: number,
): AsyncGenerator<Buffer, void, undefined> {
  let rest = Buffer.alloc(0);
  for await (const piece of content) {
    rest = Buffer.concat([rest, piece]);
    for (; rest.length >= size; rest = rest.subarray(size)) yield rest.subarray(0, size);
  }
  if (rest.length > 0) yield rest;
}
