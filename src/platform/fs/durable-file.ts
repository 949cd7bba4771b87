// A file that is replaced as a whole, readable by its owner alone. A write that fails leaves the old file and nothing else.

import { closeSync, fsyncSync, openSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

/** Of the file that is written first. Only a process that dies meanwhile leaves one behind. */
export const unfinishedSuffix = '.new';

/** Readers find the old content or the new one. Without `flush`, a power cut may lose both. */
export function replaceFile(path: string, data: string | Uint8Array, { flush } = { flush: false }): void {
  const temporary = `${path}${unfinishedSuffix}`;
  const file = openSync(temporary, 'w', 0o600);
  try {
    writeFileSync(file, data);
    if (flush) fsyncSync(file);
    renameSync(temporary, path);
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
  const directory = openSync(dirname(path), 'r');
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}
