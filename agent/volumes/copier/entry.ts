// `Entry`: the metadata and block hashes of one name in a directory tree, and its binary form. Walks produce
// entries, and indexes consist of them. (An entry of kept data is something else: see ../layout.ts.)
//
// An entry's *stamp* is its inode and ctime with its other metadata. Like git's stat cache, it shows without
// a read that a file is unchanged.
//
// A path has one character for each byte (latin1), since names need not be UTF-8. Each name is preceded by
// NUL, and the root is the empty string. Paths thus sort in the order of a depth-first walk, and two trees
// are compared by merging two sorted streams.

import { present } from '../../../src/lib/assert.ts';
import { copierLimits } from './limits.ts';

export const separator = '\0';

/** `link` is a further name of a file that comes earlier. */
const kinds = ['directory', 'file', 'symlink', 'link', 'fifo'] as const;

export interface Entry {
  readonly path: string;
  readonly kind: (typeof kinds)[number];
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  /** Node sets no finer times. */
  readonly mtimeUs: number;
  readonly size: number;
  /** The text of a symlink, or the path of a link's file. */
  readonly target: string;
  /** With `ctimeNs`, shows the owner whether the entry has changed. Neither is part of a generation. */
  readonly inode: bigint;
  /** -1 if it matches nothing (T3 in tree.ts). */
  ctimeNs: bigint;
  /** In the form of attributes.ts. */
  attributes: string;
  /** Of each block. Empty while a file is not read yet. */
  hashes: Buffer;
  /** Of an unread file of a scan: its hashes in the last index. */
  formerHashes?: Buffer | undefined;
}

export const noBytes: Buffer = Buffer.alloc(0);

export const blankEntry: Entry = {
  path: '',
  kind: 'file',
  mode: 0,
  uid: 0,
  gid: 0,
  mtimeUs: 0,
  size: 0,
  target: '',
  inode: 0n,
  ctimeNs: 0n,
  attributes: '',
  hashes: noBytes,
};

export const isUnread = (entry: Entry): boolean => entry.size > 0 && entry.hashes.length === 0;

export const parentOf = (path: string): string => path.slice(0, Math.max(0, path.lastIndexOf(separator)));

export const isBelow = (path: string, directory: string): boolean =>
  path[directory.length] === separator && path.startsWith(directory);

/** From a path in a volume as users write it. */
export const pathFrom = (text: string): string =>
  Buffer.from(text)
    .toString('latin1')
    .split('/')
    .filter((name) => name !== '' && name !== '.')
    .map((name) => separator + name)
    .join('');

/** Formats a path for messages. A long one loses its middle, so that it does not displace the rest of the message. */
export function quotePath(path: string): string {
  const shown = path.length > 124 ? `${path.slice(0, 60)}...${path.slice(-60)}` : path;
  return JSON.stringify(Buffer.from(shown.slice(1).replaceAll(separator, '/') || '.', 'latin1').toString());
}

/** For messages: `"a", "b" and 3 more`. */
export function quotePaths(paths: readonly string[]): string {
  const names = paths.slice(0, copierLimits.namedFilesMax).map(quotePath);
  return names.join(', ') + (paths.length > names.length ? ` and ${paths.length - names.length} more` : '');
}

const hasSameStatus = (a: Entry, b: Entry): boolean =>
  a.kind === b.kind &&
  a.mode === b.mode &&
  a.uid === b.uid &&
  a.gid === b.gid &&
  a.mtimeUs === b.mtimeUs &&
  a.size === b.size &&
  a.target === b.target;

export const hasSameMetadata = (a: Entry, b: Entry): boolean =>
  hasSameStatus(a, b) && a.attributes === b.attributes;

export const hasSameContent = (a: Entry | undefined, b: Entry): boolean =>
  a?.kind === b.kind && a.size === b.size && a.hashes.equals(b.hashes);

export const hasSameStamp = (a: Entry, b: Entry): boolean =>
  a.inode === b.inode && a.ctimeNs === b.ctimeNs && hasSameStatus(a, b);

/** The inode and ctime, with which the binary form begins. */
export const stampBytes = 16;
export const fixedBytes = 55;

/** Parts of the binary form. */
export const partsOfEntry: Record<'inode' | 'mtime' | 'size' | 'path' | 'hashes', (bytes: Buffer) => Buffer> =
  {
    inode: (bytes) => bytes.subarray(0, 8),
    mtime: (bytes) => bytes.subarray(27, 35),
    size: (bytes) => bytes.subarray(35, 43),
    path: (bytes) => bytes.subarray(fixedBytes, fixedBytes + bytes.readUInt32LE(43)),
    hashes: (bytes) =>
      bytes.subarray(fixedBytes + bytes.readUInt32LE(43) + bytes.readUInt32LE(47) + bytes.readUInt32LE(51)),
  };

export function encodeEntry(entry: Entry): Buffer {
  const text = entry.path + entry.target + entry.attributes;
  const bytes = Buffer.allocUnsafe(fixedBytes + text.length + entry.hashes.length);
  bytes.writeBigUInt64LE(BigInt.asUintN(64, entry.inode), 0);
  bytes.writeBigInt64LE(entry.ctimeNs, 8);
  bytes.writeUInt8(kinds.indexOf(entry.kind), 16);
  bytes.writeUInt16LE(entry.mode, 17);
  bytes.writeUInt32LE(entry.uid, 19);
  bytes.writeUInt32LE(entry.gid, 23);
  bytes.writeDoubleLE(entry.mtimeUs, 27);
  bytes.writeDoubleLE(entry.size, 35);
  bytes.writeUInt32LE(entry.path.length, 43);
  bytes.writeUInt32LE(entry.target.length, 47);
  bytes.writeUInt32LE(entry.attributes.length, 51);
  bytes.write(text, fixedBytes, 'latin1');
  entry.hashes.copy(bytes, fixedBytes + text.length);
  return bytes;
}

export function decodeEntry(bytes: Buffer): Entry {
  const pathEnd = fixedBytes + bytes.readUInt32LE(43);
  const targetEnd = pathEnd + bytes.readUInt32LE(47);
  const textEnd = targetEnd + bytes.readUInt32LE(51);
  return {
    path: bytes.toString('latin1', fixedBytes, pathEnd),
    kind: present(kinds[bytes.readUInt8(16)], 'an entry has a known kind'),
    mode: bytes.readUInt16LE(17),
    uid: bytes.readUInt32LE(19),
    gid: bytes.readUInt32LE(23),
    mtimeUs: bytes.readDoubleLE(27),
    size: bytes.readDoubleLE(35),
    target: bytes.toString('latin1', pathEnd, targetEnd),
    inode: bytes.readBigUInt64LE(0),
    ctimeNs: bytes.readBigInt64LE(8),
    attributes: bytes.toString('latin1', targetEnd, textEnd),
    hashes: textEnd === bytes.length ? noBytes : Buffer.from(bytes.subarray(textEnd)),
  };
}
