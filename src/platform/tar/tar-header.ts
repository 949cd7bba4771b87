// Encodes and decodes tar headers: POSIX ustar, with pax records for what does not fit. Also reads GNU tar's. A header's bytes
// depend only on the entry, so equal directories give equal archives everywhere.
//
// Why no library reads them: `tar` 7.5 and `tar-stream` 3.3 both accept an archive that is cut off between two entries, and both
// ignore a damaged pax record and use the name truncated to 100 bytes. `tar` also truncates a long name that contains a newline,
// and `tar-stream` reads entries after the end marker. Checking for these around a library means parsing the headers anyway.

import { OrionError } from '../../lib/errors.ts';

export const blockBytes = 512;

export interface TarEntry {
  /** Relative, with /. */
  readonly path: string;
  readonly kind: 'file' | 'folder' | 'link' | 'hardLink';
  /** Permission bits. */
  readonly mode: number;
  /** Of its content; 0 for all but files. */
  readonly bytes: number;
  /** Of a link; of a hard link: a path in the archive. */
  readonly target?: string;
}

/** The owner of an entry, and its modification time. */
export interface Stamp {
  readonly uid: number;
  readonly gid: number;
  readonly seconds: number;
}

/** A decoded header block. `bytes` is untrusted and may exceed any memory. */
export interface RawHeader {
  readonly name: string;
  readonly mode: number;
  readonly bytes: number;
  readonly type: string;
  readonly linkName: string;
  readonly stamp: Stamp;
}

const types: Readonly<Record<TarEntry['kind'], string>> = {
  file: '0',
  hardLink: '1',
  link: '2',
  folder: '5',
};

/** 1980-01-01, because formats such as zip cannot represent earlier times. */
const neutral: Stamp = { uid: 0, gid: 0, seconds: 315_532_800 };

const nameBytes = 100;
const paxName = '@PaxHeader';

/** Rounds up to whole blocks. */
export const paddedBytes = (bytes: number): number => Math.ceil(bytes / blockBytes) * blockBytes;

/** One block, or more where `entry` needs pax records. */
export function encodeHeader(entry: TarEntry, stamp = neutral): Buffer {
  const path = entry.kind === 'folder' ? `${entry.path}/` : entry.path;
  const target = entry.target ?? '';
  const records = [
    ...(fits(path) ? [] : [paxRecord('path', path)]),
    ...(fits(target) ? [] : [paxRecord('linkpath', target)]),
  ];
  const { mode, bytes, kind } = entry;
  const block = encodeBlock({ name: path, mode, bytes, type: types[kind], linkName: target, stamp });
  if (records.length === 0) return block;
  const content = Buffer.from(records.join(''));
  const filler = Buffer.alloc(paddedBytes(content.length) - content.length);
  const pax = encodeBlock({
    name: paxName,
    mode: 0o644,
    bytes: content.length,
    type: 'x',
    linkName: '',
    stamp: neutral,
  });
  return Buffer.concat([pax, content, filler, block]);
}

const fits = (text: string): boolean => text.length <= nameBytes && /^[\x20-\x7e]*$/.test(text);

/** `LENGTH KEY=VALUE\n`, where the length counts its own digits. */
function paxRecord(key: string, value: string): string {
  const rest = ` ${key}=${value}\n`;
  const restBytes = Buffer.byteLength(rest);
  let length = restBytes + String(restBytes).length;
  if (restBytes + String(length).length !== length) length += 1;
  return `${length}${rest}`;
}

function encodeBlock({ name, mode, bytes, type, linkName, stamp }: RawHeader): Buffer {
  const block = Buffer.alloc(blockBytes);
  const octal = (value: number, at: number, digits: number): void => {
    if (value < 8 ** digits) block.write(value.toString(8).padStart(digits, '0'), at, 'latin1');
    else {
      block[at] = 0x80; // a binary number, as GNU tar writes it
      block.writeUIntBE(value, at + digits - 5, 6);
    }
  };
  block.write(name, 0, nameBytes, 'utf8');
  octal(mode, 100, 7);
  octal(stamp.uid, 108, 7);
  octal(stamp.gid, 116, 7);
  octal(bytes, 124, 11);
  octal(stamp.seconds, 136, 11);
  block.write(type, 156, 'latin1');
  block.write(linkName, 157, nameBytes, 'utf8');
  block.write('ustar\x0000', 257, 'latin1');
  octal(checksumOf(block), 148, 6);
  block.write('\0 ', 154, 'latin1');
  return block;
}

/** The checksum field itself counts as spaces. */
function checksumOf(block: Uint8Array): number {
  let sum = 8 * 0x20;
  for (let at = 0; at < blockBytes; at += 1) {
    if (at < 148 || at >= 156) sum += block[at] ?? 0;
  }
  return sum;
}

/** Undefined for a block of zeros, which ends an archive. Throws `MALFORMED`. */
export function decodeBlock(block: Buffer): RawHeader | undefined {
  const checksum = checksumOf(block);
  if (numberAt(block, 148, 8) !== checksum) {
    if (checksum === 8 * 0x20) return undefined;
    throw new OrionError(
      'MALFORMED',
      'This is not a tar file, or it is damaged: a header has the wrong checksum.',
    );
  }
  const isPosix = block.toString('latin1', 257, 263) === 'ustar\0';
  const prefix = isPosix ? textAt(block, 345, 155) : '';
  const name = textAt(block, 0, nameBytes);
  return {
    name: prefix === '' ? name : `${prefix}/${name}`,
    mode: numberAt(block, 100, 8) & 0o7777,
    bytes: numberAt(block, 124, 12),
    type: String.fromCodePoint(block[156] ?? 0),
    linkName: textAt(block, 157, nameBytes),
    stamp: { uid: numberAt(block, 108, 8), gid: numberAt(block, 116, 8), seconds: numberAt(block, 136, 12) },
  };
}

function textAt(block: Buffer, at: number, length: number): string {
  const end = block.indexOf(0, at);
  return block.toString('utf8', at, end === -1 ? at + length : Math.min(end, at + length));
}

/** Octal digits, or a binary number if the first bit is set. */
function numberAt(block: Buffer, at: number, length: number): number {
  if (((block[at] ?? 0) & 0x80) !== 0) {
    let value = (block[at] ?? 0) & 0x7f;
    for (const byte of block.subarray(at + 1, at + length)) value = value * 256 + byte;
    return value;
  }
  const digits = textAt(block, at, length).trim();
  return digits === '' ? 0 : /^[0-7]+$/.test(digits) ? Number.parseInt(digits, 8) : Number.NaN;
}

/** The records of a pax header. Throws `MALFORMED`. */
export function decodePax(content: Buffer): ReadonlyMap<string, string> {
  const records = new Map<string, string>();
  for (let at = 0; at < content.length;) {
    const space = content.indexOf(0x20, at);
    const length = Number(content.toString('latin1', at, space));
    const equals = content.indexOf(0x3d, space);
    const end = at + length;
    const isIntact =
      space > at &&
      Number.isSafeInteger(length) &&
      equals > space &&
      equals < end &&
      content[end - 1] === 0x0a;
    if (!isIntact)
      throw new OrionError('MALFORMED', 'This tar file is damaged: it holds an unreadable pax record.');
    records.set(content.toString('utf8', space + 1, equals), content.toString('utf8', equals + 1, end - 1));
    at = end;
  }
  return records;
}
