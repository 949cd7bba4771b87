// Reads text from a file or standard input, in the encodings of lib/text-encoding.ts.

import { readFileSync } from 'node:fs';
import type { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { messageOf, OrionError } from '../lib/errors.ts';
import { decodeText } from '../lib/text-encoding.ts';
import { assertInCheckout } from './checkout.ts';

/** Throws `USAGE`. */
export function textOfFile(path: string): string {
  assertInCheckout(path);
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    throw unreadable(path, messageOf(error), error);
  }
  return decodeText(bytes, path);
}

/** All of `stdin`. Throws `USAGE`. */
export async function textOfInput(stdin: Readable): Promise<string> {
  return decodeText(await buffer(stdin), 'standard input');
}

export function unreadable(path: string, why: string, cause?: unknown): OrionError {
  return new OrionError('USAGE', `cannot read ${path}: ${why}`, { cause });
}
