// Helpers for small files. Writes are atomic: after a crash, a file has either its old or its new content.

import * as fs from 'node:fs';
import { OrionError, messageOf } from '../src/lib/errors.ts';
import { makeDirectories } from '../src/platform/fs/directories.ts';
import { writeDurably } from '../src/platform/fs/durable-file.ts';

const beginning = Buffer.allocUnsafeSlow(64 * 1024);

/** Makes a directory and its missing parents; one that exists is fine. Throws CONFIG_INVALID. */
export function makeDirectory(path: string): void {
  try {
    makeDirectories(path);
  } catch (error) {
    throw new OrionError(
      'CONFIG_INVALID',
      `${path} cannot be made: ${messageOf(error)}; give the agent another directory, or the right to make this one`,
      { cause: error },
    );
  }
}

/** Replaces the file at `path`; durable when it returns. Its directory exists. */
export function writeWhole(path: string, value: unknown): void {
  writeDurably(path, `${JSON.stringify(value)}\n`);
}

/** What a schema of zod offers; the schemas themselves stand in src/protocol. */
interface Schema<T> {
  safeParse(
    value: unknown,
  ): { readonly success: true; readonly data: T } | { readonly success: false; readonly error: Error };
}

/** The file's content, or undefined when there is none. Throws CONFIG_INVALID for a file that is not of this form. */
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
    `${path} is damaged or from a later version: ${messageOf(parsed.error)}; restore it, or delete it to begin anew`,
  );
}

/** The beginning of a file that a service can write, and so make large. Empty if it cannot be read. */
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

export function isWritable(path: string): boolean {
  try {
    fs.accessSync(path, fs.constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

export function isErrno(error: unknown, ...codes: readonly string[]): boolean {
  return error instanceof Error && 'code' in error && codes.includes(String(error.code));
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
