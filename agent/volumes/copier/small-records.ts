// Reads and writes the small JSON records that change with every copy. They are overwritten in place, which
// writes one block. Replacing a file also takes two commits of the file system's own journal, and so writes
// about ten times as much.
//
// A record is overwritten only if it keeps its size, and fits one sector. So a power cut leaves the old or
// the new one.

import * as fs from 'node:fs';
import type { z } from 'zod';
import { isErrno } from '../../../src/lib/errors.ts';
import { parseJson } from '../../../src/lib/json.ts';
import { writeFile } from '../../file-systems/operations.ts';
import { sectorBytes } from '../places/disk-errors.ts';

const readsMax = 8;

/** Atomic, and durable when it returns. */
export function writeSmall(path: string, value: unknown): void {
  const json = JSON.stringify(value);
  const bytes = Buffer.byteLength(json);
  const paddedTo = (size: number): string => json + ' '.repeat(Math.max(0, size - bytes));
  const { size = 0, nlink } = fs.lstatSync(path, { throwIfNoEntry: false }) ?? {};
  // A further name may be part of a backup.
  if (nlink !== 1 || bytes > size || size > sectorBytes) return writeFile(path, paddedTo(sectorBytes));
  const file = fs.openSync(path, 'r+');
  try {
    fs.writeSync(file, paddedTo(size), 0);
    fs.fdatasyncSync(file);
  } finally {
    fs.closeSync(file);
  }
}

/** For the agent, whose read may overlap a write of the copier. Undefined if the record is missing or invalid. */
export function readSmall<T>(path: string, schema: z.ZodType<T>): T | undefined {
  try {
    let [text, previous] = [fs.readFileSync(path, 'utf8'), ''];
    for (let reads = 1; text !== previous && reads < readsMax; reads++)
      [text, previous] = [fs.readFileSync(path, 'utf8'), text];
    return schema.safeParse(parseJson(text)).data;
  } catch (error) {
    if (isErrno(error, 'ENOENT')) return undefined;
    throw error;
  }
}
