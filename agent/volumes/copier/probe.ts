// Tests whether a disk still works, with a read that bypasses the page cache. The cache keeps serving the
// files of a disk that has died while it was mounted.

/// <reference lib="es2024.arraybuffer" />

import * as fs from 'node:fs';
import { isErrno } from '../../../src/lib/errors.ts';
import { copierLimits } from './limits.ts';

/** Reads its first block. Only an I/O error counts, since not every file system has direct reads. */
export async function isUnreadable(path: string): Promise<boolean> {
  const { blockBytes } = copierLimits;
  // A resizable buffer starts at a page, as a direct read requires.
  const buffer = new Uint8Array(new ArrayBuffer(blockBytes, { maxByteLength: blockBytes }), 0, blockBytes);
  buffer.fill(1); // btrfs falls back to the cache for memory that was never touched.
  try {
    const file = await fs.promises.open(path, fs.constants.O_RDONLY | fs.constants.O_DIRECT);
    try {
      await file.read(buffer, 0, blockBytes, 0);
    } finally {
      await file.close();
    }
    return false;
  } catch (error) {
    return isErrno(error, 'EIO');
  }
}
