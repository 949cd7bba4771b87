// Decodes a text file: UTF-8, or the UTF-16 that its byte-order mark names. Nothing is guessed, because a wrong guess silently changes
// the text.

import { OrionError } from './errors.ts';

const encodingByMark: Readonly<Record<string, string>> = { '255,254': 'utf-16le', '254,255': 'utf-16be' };

/** Without its byte-order mark. Undefined for other encodings and for binary data. */
export function tryDecodeText(bytes: Uint8Array): string | undefined {
  try {
    const text = new TextDecoder(encodingByMark[`${bytes[0]},${bytes[1]}`], { fatal: true }).decode(bytes);
    return text.includes('\0') ? undefined : text;
  } catch {
    return undefined;
  }
}

/** Throws USAGE, with the name of the `file`. */
export function decodeText(bytes: Uint8Array, file: string): string {
  const text = tryDecodeText(bytes);
  if (text === undefined)
    throw new OrionError('USAGE', `cannot read ${file}: it is not text in UTF-8; save it as UTF-8`);
  return text;
}
