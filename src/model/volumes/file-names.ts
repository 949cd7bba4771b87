// The notation of paths in a volume. A name is any bytes, but JSON, URLs and terminals need text. So control characters and bytes that
// are not UTF-8 are written as \xNN, and so is a backslash that would look like the start of that.

import { OrionError } from '../../lib/errors.ts';

export const pathCharsMax = 4_096;
export const nameBytesMax = 255;

/** Matches a printable character of several bytes (RFC 3629) as its group, or a byte that needs an escape. */
const notPlain =
  /(\xc2[\xa0-\xbf]|(?:[\xc3-\xdf]|\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|(?:[\xe1-\xec\xee\xef]|\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf])[\x80-\xbf])|[^ -~]|\\(?=x[\da-f]{2})/g;

/** `bytes` has one character for each byte. */
export const encodeName = (bytes: string): string =>
  bytes.replaceAll(notPlain, (byte, character: string | undefined) =>
    character === undefined
      ? `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`
      : Buffer.from(character, 'latin1').toString(),
  );

export const decodeName = (text: string): string =>
  Buffer.from(text)
    .toString('latin1')
    .replaceAll(/\\x([\da-f]{2})/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));

/** The decoded names that lead from the root of a volume to `path`. Throws INVALID for a path that could leave it. */
export function namesInPath(path: string): string[] {
  const names = path
    .split('/')
    .map(decodeName)
    .filter((name) => name !== '' && name !== '.');
  if (names.some((name) => name === '..' || name.includes('/') || name.includes('\0')))
    throw new OrionError('INVALID', 'Write the path from the root of the volume, without ".." or NUL.');
  if (pathOfNames(names).length > pathCharsMax || names.some(({ length }) => length > nameBytesMax))
    throw new OrionError(
      'INVALID',
      `A path has at most ${pathCharsMax} characters, and each name at most ${nameBytesMax} bytes.`,
    );
  return names;
}

export const pathOfNames = (names: readonly string[]): string => names.map(encodeName).join('/');
