// Reads text from a file or standard input, in the encodings of lib/text-encoding.ts.

import { readFileSync } from 'node:fs';
import type { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { messageOf, OrionError } from '../lib/errors.ts';
import { type DecodedText, decodeText } from '../lib/text-encoding.ts';
import { assertInCheckout } from './checkout.ts';

export type InputText = Extract<DecodedText, { readonly kind: 'text' }>;

/** Throws `USAGE`. */
export function textOfFile(path: string): InputText {
  assertInCheckout(path);
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    throw unreadable(path, messageOf(error), error);
  }
  return decoded(bytes, path);
}

/** All of `stdin`. Throws `USAGE`. */
export async function textOfInput(stdin: Readable): Promise<InputText> {
  return decoded(await buffer(stdin), 'standard input');
}

function decoded(bytes: Uint8Array, from: string): InputText {
  const input = decodeText(bytes);
  if (input.kind === 'unreadable') throw unreadable(from, input.why);
  return input;
}

export function unreadable(path: string, why: string, cause?: unknown): OrionError {
  return new OrionError('USAGE', `cannot read ${path}: ${why}`, { cause });
}
