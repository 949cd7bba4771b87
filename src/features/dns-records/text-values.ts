// Values of TXT records as zone files write them: strings in quotation marks, of 255 bytes at most, which belong together.

const stringBytesMax = 255;

export function quoted(value: string): string {
  const bytes = Buffer.from(value);
  const parts: string[] = [];
  for (let at = 0; at === 0 || at < bytes.length; at += stringBytesMax) {
    let text = '';
    for (const byte of bytes.subarray(at, at + stringBytesMax)) text += escaped(byte);
    parts.push(`"${text}"`);
  }
  return parts.join(' ');
}

function escaped(byte: number): string {
  const character = String.fromCharCode(byte);
  if (character === '"' || character === '\\') return `\\${character}`;
  return byte >= 0x20 && byte < 0x7f ? character : `\\${byte.toString(8).padStart(3, '0')}`;
}

/** A value without quotation marks stays as it is. */
export function unquoted(text: string): string {
  if (!text.startsWith('"')) return text;
  const bytes: number[] = [];
  for (const [, string = ''] of text.matchAll(/"((?:[^"\\]|\\.)*)"/gs)) {
    for (const [, octal, character, plain] of string.matchAll(/\\([0-7]{3})|\\(.)|([^\\])/gsu)) {
      if (octal === undefined) bytes.push(...Buffer.from(character ?? plain ?? ''));
      else bytes.push(Number.parseInt(octal, 8) & 0xff);
    }
  }
  return Buffer.from(bytes).toString();
}
