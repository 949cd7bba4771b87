// Decodes a text file as UTF-8, or as UTF-16 if it has that byte-order mark. Other encodings are reported, never guessed, because
// a wrong guess silently changes the text.

export type DecodedText =
  | {
      readonly kind: 'text';
      /** Without a byte-order mark. */
      readonly text: string;
      /** The encoding that a byte-order mark named; undefined: there was none. */
      readonly mark: 'UTF-8' | 'UTF-16' | undefined;
    }
  | { readonly kind: 'unreadable'; /** What the bytes are, and what to do about it. */ readonly why: string };

const replacement = '\ufffd';
const save = 'save it as UTF-8';

export function decodeText(input: Uint8Array): DecodedText {
  const bytes = Buffer.from(input.buffer, input.byteOffset, input.byteLength);
  const head = bytes.subarray(0, 4).toString('hex');
  if (head === 'fffe0000' || head === '0000feff') return unreadable(`it is text in UTF-32: ${save}`);
  if (head.startsWith('fffe')) return utf16(bytes.subarray(2));
  if (head.startsWith('feff')) {
    // A copy: swapping happens in place. Half of a last character stays behind, for `utf16` to find.
    const even = bytes.length - (bytes.length % 2);
    return utf16(Buffer.concat([Buffer.from(bytes.subarray(2, even)).swap16(), bytes.subarray(even)]));
  }
  if (isUnmarkedUtf16(bytes)) {
    return unreadable(`it looks like text in UTF-16 without a byte-order mark: ${save}`);
  }
  const isMarked = head.startsWith('efbbbf');
  const content = isMarked ? bytes.subarray(3) : bytes;
  try {
    const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(content);
    return { kind: 'text', text, mark: isMarked ? 'UTF-8' : undefined };
  } catch {
    return unreadable(`it is not text in UTF-8: ${strayByte(content)}; ${save}`);
  }
}

/** `text` with line feeds where its lines end in carriage returns alone, as old editors of macOS write them: YAML and TOML know none. */
export const withLineFeeds = (text: string): string =>
  text.includes('\n') ? text : text.replaceAll('\r', '\n');

const unreadable = (why: string): DecodedText => ({ kind: 'unreadable', why });

function utf16(bytes: Buffer): DecodedText {
  try {
    const text = new TextDecoder('utf-16le', { fatal: true, ignoreBOM: true }).decode(bytes);
    return { kind: 'text', text, mark: 'UTF-16' };
  } catch {
    return unreadable(`it begins as text in UTF-16, and holds what is none: ${save}`);
  }
}

/** Text in Latin letters has a zero in every second byte then, and nearly none in the others. */
function isUnmarkedUtf16(bytes: Uint8Array): boolean {
  const pairs = Math.min(Math.floor(bytes.length / 2), 512);
  if (pairs < 2) return false;
  const zeros = [0, 0];
  for (let at = 0; at < pairs * 2; at += 1) if (bytes[at] === 0) zeros[at % 2] = (zeros[at % 2] ?? 0) + 1;
  const [even = 0, odd = 0] = zeros;
  return Math.max(even, odd) > pairs * 0.7 && Math.min(even, odd) < pairs * 0.1;
}

/** Describes the first invalid UTF-8 byte. `bytes` must contain one. */
function strayByte(bytes: Buffer): string {
  const text = bytes.toString('utf8');
  let offset = 0;
  let from = 0;
  for (let at = text.indexOf(replacement); at >= 0; at = text.indexOf(replacement, from)) {
    offset += Buffer.byteLength(text.slice(from, at));
    if (bytes.toString('hex', offset, offset + 3) !== 'efbfbd') {
      const before = text.slice(0, at);
      const column = at - before.lastIndexOf('\n');
      const value = bytes.toString('hex', offset, offset + 1).toUpperCase();
      return `line ${before.split('\n').length}, column ${column} has the byte 0x${value}, as older code pages do`;
    }
    offset += 3;
    from = at + 1;
  }
  return 'it ends within a character';
}
