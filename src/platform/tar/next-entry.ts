// Reads the headers of a tar file. Its entries are untrusted: whatever unpacks or forwards them uses entry-filter.ts.

import { OrionError } from '../../lib/errors.ts';
import type { ByteReader } from './byte-reader.ts';
import {
  blockBytes,
  decodeBlock,
  decodePax,
  paddedBytes,
  type RawHeader,
  type Stamp,
  type TarEntry,
} from './tar-header.ts';

export interface ReadEntry extends TarEntry {
  readonly stamp: Stamp;
}

/** Limit for pax and long-name headers. */
const extraBytesMax = 1024 * 1024;
/** Other records are dropped, such as extended attributes, which can hold capabilities. */
const paxKeys: ReadonlySet<string> = new Set(['path', 'linkpath', 'size', 'uid', 'gid', 'mtime']);

/** The next entry, with its full name; undefined at the end. Throws `MALFORMED` and `INVALID`. */
export async function nextEntry(reader: ByteReader): Promise<ReadEntry | undefined> {
  const extra = new Map<string, string>();
  for (;;) {
    const header = decodeBlock(await reader.take(blockBytes));
    if (header === undefined) return undefined;
    switch (header.type) {
      case 'x':
        for (const [key, value] of decodePax(await extraOf(header, reader))) {
          if (key.startsWith('GNU.sparse.')) extra.set('sparse', value);
          else if (paxKeys.has(key)) extra.set(key, value);
        }
        break;
      case 'g':
        await extraOf(header, reader);
        break;
      case 'L':
        extra.set('path', textOf(await extraOf(header, reader)));
        break;
      case 'K':
        extra.set('linkpath', textOf(await extraOf(header, reader)));
        break;
      default:
        return entryOf(header, extra);
    }
  }
}

const textOf = (content: Buffer): string => content.toString('utf8').replace(/\0.*$/s, '');

async function extraOf({ bytes }: RawHeader, reader: ByteReader): Promise<Buffer> {
  if (!(bytes <= extraBytesMax))
    throw new OrionError('MALFORMED', 'This tar file is damaged: a header is too long.');
  const content = await reader.take(bytes);
  await reader.take(paddedBytes(bytes) - bytes);
  return content;
}

const kinds: Readonly<Record<string, TarEntry['kind']>> = {
  '0': 'file',
  '\0': 'file',
  '7': 'file',
  '1': 'hardLink',
  '2': 'link',
  '5': 'folder',
};

function entryOf(header: RawHeader, extra: ReadonlyMap<string, string>): ReadEntry {
  const path = extra.get('path') ?? header.name;
  const kind = kinds[header.type];
  if (kind === undefined || extra.has('sparse')) {
    throw refused(path, 'it is not a file, directory or link');
  }
  const isDirectory = kind === 'folder' || (kind === 'file' && path.endsWith('/'));
  const bytes = kind === 'file' && !isDirectory ? Number(extra.get('size') ?? header.bytes) : 0;
  if (!Number.isSafeInteger(bytes) || bytes < 0) {
    throw new OrionError('MALFORMED', `This tar file is damaged: the size of ${path} is invalid.`);
  }
  const numberOf = (key: string, plain: number): number => {
    const value = Math.floor(Number(extra.get(key) ?? plain));
    return value >= 0 && value < 2 ** 32 ? value : 0;
  };
  const { uid, gid, seconds } = header.stamp;
  return {
    path,
    kind: isDirectory ? 'folder' : kind,
    mode: header.mode,
    bytes,
    target: extra.get('linkpath') ?? header.linkName,
    stamp: { uid: numberOf('uid', uid), gid: numberOf('gid', gid), seconds: numberOf('mtime', seconds) },
  };
}

export const refused = (path: string, why: string): OrionError =>
  new OrionError('INVALID', `${path} in this archive is refused: ${why}.`);
