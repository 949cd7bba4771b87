// Atomic file replacement: write a temporary file, then rename it. A failed write leaves the old file and nothing else.

import {
  closeSync,
  fchmodSync,
  fsyncSync,
  openSync,
  type PathLike,
  promises,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';

/** Suffix of the default temporary file, which remains only if the process dies while writing. */
export const unfinishedSuffix = '.new';

export interface ReplaceOptions {
  /** Sync the content before the rename. Without it, a power cut may lose both the old and the new content. */
  readonly flush?: boolean;
  /** Exact permissions, regardless of the umask. By default only the owner has access. */
  readonly mode?: number;
  /**
   * Path of the temporary file, for a directory that other processes write to. It is removed first and created exclusively, so a
   * planted link is never followed.
   */
  readonly temporary?: string;
  /** Default: rename(2). */
  readonly rename?: (from: string, to: string) => void;
}

/** Readers see either the old content or the new content. */
export function replaceFile(path: string, data: string | Uint8Array, options: ReplaceOptions = {}): void {
  const { flush = false, mode, rename = renameSync, temporary = `${path}${unfinishedSuffix}` } = options;
  const isExclusive = options.temporary !== undefined;
  if (isExclusive) rmSync(temporary, { force: true });
  const file = openSync(temporary, isExclusive ? 'wx' : 'w', 0o600);
  try {
    writeFileSync(file, data);
    if (mode !== undefined) fchmodSync(file, mode);
    if (flush) fsyncSync(file);
    rename(temporary, path);
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
  } finally {
    closeSync(file);
  }
}

/** Durable when it returns. */
export function writeDurably(path: string, text: string): void {
  replaceFile(path, text, { flush: true });
  fsyncDirectorySync(dirname(path));
}

/** Makes the entries of a directory durable: those that were created, renamed or removed. */
export async function fsyncDirectory(path: string): Promise<void> {
  const directory = await promises.open(path, 'r');
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}

/** As {@link fsyncDirectory}, but blocks the thread. */
export function fsyncDirectorySync(path: PathLike): void {
  const directory = openSync(path, 'r');
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}
