// Helpers for small files. Writes are atomic: after a crash, a file has either its old or its new content.

import * as fs from 'node:fs';
import { isErrno, messageOf, OrionError } from '../src/lib/errors.ts';
import { parseJson } from '../src/lib/json.ts';
import { makeDirectories } from '../src/platform/fs/directories.ts';
import { writeFile } from './file-systems/operations.ts';

const beginning = Buffer.allocUnsafeSlow(64 * 1024);

/** Creates a directory and its parents, unless it exists. Throws CONFIG_INVALID. */
export function makeDirectory(path: string): void {
  try {
    makeDirectories(path);
  } catch (error) {
    throw new OrionError(
      'CONFIG_INVALID',
      `cannot create ${path}: ${messageOf(error)}; give the agent another directory, or permission to create this one`,
      { cause: error },
    );
  }
}

/** Durably replaces the file at `path`. Its directory must exist. */
export function writeWhole(path: string, value: unknown): void {
  writeFile(path, `${JSON.stringify(value)}\n`);
}

/** The part of a zod schema that is needed here. The schemas are in src/protocol. */
interface Schema<T> {
  safeParse(
    value: unknown,
  ): { readonly success: true; readonly data: T } | { readonly success: false; readonly error: Error };
}

/** Undefined if the file does not exist. Throws CONFIG_INVALID if it does not match the schema. */
export function readWhole<T>(path: string, schema: Schema<T>): T | undefined {
  let text: string;
  try {
    text = fs.readFileSync(path, 'utf8');
  } catch (error) {
    if (isErrno(error, 'ENOENT')) return undefined;
    throw error;
  }
  const parsed = schema.safeParse(parseJson(text));
  if (parsed.success) return parsed.data;
  throw new OrionError(
    'CONFIG_INVALID',
    `${path} is damaged or from a later version: ${messageOf(parsed.error)}; restore it, or delete it to start over`,
  );
}

/** Reads only the start of a file, since a service could make it large. Empty if it is unreadable. */
export function readBeginning(path: string): string {
  try {
    const file = fs.openSync(path, 'r');
    try {
      return beginning.toString('latin1', 0, fs.readSync(file, beginning));
    } finally {
      fs.closeSync(file);
    }
  } catch {
    return '';
  }
}

/** A missing file has the size 0. */
export const fileSize = (path: string): number => fs.statSync(path, { throwIfNoEntry: false })?.size ?? 0;

export function isWritable(path: string): boolean {
  try {
    fs.accessSync(path, fs.constants.W_OK);
    return true;
  } catch {
    return false;
  }
}
