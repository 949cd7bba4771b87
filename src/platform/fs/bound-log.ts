// Rotates, by copy and truncate, the log of a process that keeps the file open.

import { closeSync, existsSync, ftruncateSync, openSync, readSync, statSync, writeSync } from 'node:fs';

const pieceBytes = 1024 ** 2;

/**
 * Moves the text of `file` to `file.1`, in place of what is there, once it has more than `bytesMax`. The process must append to the file.
 * Lines that it writes between the last read and the truncation are lost.
 */
export function boundLog(file: string, bytesMax: number): void {
  if (!existsSync(file) || statSync(file).size <= bytesMax) return;
  const log = openSync(file, 'r+');
  let moved: number | undefined;
  try {
    moved = openSync(`${file}.1`, 'w', 0o600);
    copy(log, moved);
  } catch {
    // On a full disk the copy fails, and truncating matters all the more.
  }
  ftruncateSync(log); // Right after the last read: closing the copy can take long.
  closeSync(log);
  if (moved !== undefined) closeSync(moved);
}

/** Copies until the end of the file, which may grow meanwhile. */
function copy(from: number, to: number): void {
  const piece = Buffer.allocUnsafe(pieceBytes);
  for (let size = readSync(from, piece); size > 0; size = readSync(from, piece))
    writeSync(to, piece, 0, size);
}
