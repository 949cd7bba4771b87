// The filter for every tar file of a user, whether orion unpacks it or a container engine does. What passes is safe for root to unpack:
//
// F1. An entry is a file, a directory or a link. Device files, pipes and sparse files are refused (next-entry.ts).
// F2. A path is relative and has no `..`. No earlier entry has made one of its parents a link or a file.
// F3. A symbolic link resolves within the archive (link-target.ts, L1), except in a container, which can make any link itself.
//     A hard link names an earlier file of the archive.
// F4. A directory never replaces anything else, nor the reverse.
// F5. Modes lose the setuid and setgid bits.

import { OrionError } from '../../lib/errors.ts';
import { MiB } from '../../lib/limits.ts';
import { ByteReader } from './byte-reader.ts';
import { decompressed } from './compression.ts';
import { gathered } from './gathered.ts';
import { linkFault } from './link-target.ts';
import { nextEntry, type ReadEntry, refused } from './next-entry.ts';
import { blockBytes, encodeHeader, paddedBytes } from './tar-header.ts';

export interface ArchiveLimits {
  /** Of the tar file. */
  readonly bytesMax: number;
  readonly entriesMax: number;
  /** Replaces the first component of each path, for an archive of one file or directory. */
  readonly as?: string | undefined;
}

/** Where symbolic links may lead (F3). */
type LinkReach = 'within' | 'anywhere';

/** PATH_MAX. */
const pathBytesMax = 4_096;
/** Memory for the paths of one archive, and for the targets of its links. Each path costs `overheadBytes` more. */
const namesBytesMax = 192 * MiB;
const overheadBytes = 64;

export class EntryFilter {
  readonly #reader: ByteReader;
  readonly #limits: ArchiveLimits;
  readonly #links: LinkReach;
  /** What each path is by now, including the parents that have no entry. */
  readonly #kinds = new Map<string, 'file' | 'folder' | 'link'>([['', 'folder']]);
  #entries = 0;
  #namesBytes = 0;
  /** The offset of the next header. */
  #nextAt = 0;

  constructor(source: AsyncIterable<Uint8Array>, limits: ArchiveLimits, links: LinkReach = 'within') {
    this.#reader = new ByteReader(source, limits.bytesMax);
    this.#limits = limits;
    this.#links = links;
  }

  /** Right after an entry was yielded, the offset of its content. */
  get bytesRead(): number {
    return this.#reader.bytesRead;
  }

  get count(): number {
    return this.#entries;
  }

  /** All entries but the root, with normal paths. Reads the source to its end. Throws `INVALID`, `MALFORMED` and `TOO_LARGE`. */
  async *entries(): AsyncGenerator<ReadEntry, void, undefined> {
    const reader = this.#reader;
    try {
      for (let read = await nextEntry(reader); read !== undefined; read = await nextEntry(reader)) {
        this.#nextAt = reader.bytesRead + paddedBytes(read.bytes);
        const entry = this.#admit(read);
        if (entry.path !== '') yield entry;
        while (reader.bytesRead < this.#nextAt) await reader.next(this.#nextAt - reader.bytesRead);
      }
      await reader.drain();
    } finally {
      await reader.close();
    }
  }

  /** Of the entry that was yielded last. */
  async *content({ bytes }: ReadEntry): AsyncGenerator<Uint8Array, void, undefined> {
    for (let left = bytes; left > 0;) {
      const part = await this.#reader.next(left);
      left -= part.length;
      yield part;
    }
  }

  #admit({ path: written, kind, mode, bytes, target = '', stamp }: ReadEntry): ReadEntry {
    this.#entries += 1;
    if (this.#entries > this.#limits.entriesMax)
      throw new OrionError('TOO_LARGE', `This archive has more than ${this.#limits.entriesMax} files.`);
    const path = this.#placed(written);
    if (path === '' && kind !== 'folder') throw refused(written, 'it has no name');
    const entry = { path, kind, mode: mode & 0o1777, bytes, stamp }; // F5
    if (kind === 'file' || kind === 'folder') {
      this.#record(path, kind);
      return entry;
    }
    const isSymbolic = kind === 'link';
    const linked = isSymbolic ? target : this.#placed(target);
    const fault = isSymbolic ? this.#linkFault(path, target) : this.#hardLinkFault(linked);
    if (fault !== undefined) throw refused(path, fault); // F3
    this.#spend(linked);
    this.#record(path, isSymbolic ? 'link' : 'file');
    return { ...entry, target: linked };
  }

  /** Validates that a path stays inside the directory, and returns its place (F2). */
  #placed(path: string): string {
    const names = path.split('/').filter((name) => name !== '' && name !== '.');
    const fault = textFault(path);
    if (fault !== undefined) throw refused(path.length > 100 ? `${path.slice(0, 100)}…` : path, fault);
    if (path.startsWith('/') || names.includes('..'))
      throw refused(path, 'it would land outside the directory');
    const { as } = this.#limits;
    if (as !== undefined && names.length > 0) names[0] = as;
    return names.join('/');
  }

  #linkFault(path: string, target: string): string | undefined {
    return textFault(target) ?? (this.#links === 'within' ? linkFault(path, target) : undefined);
  }

  #hardLinkFault(target: string): string | undefined {
    if (this.#kinds.get(target) === 'file') return undefined;
    return `it is a hard link to ${target}, which no file in the archive has`;
  }

  /** Records an entry and its parents. Throws if a directory and anything else have one path (F2, F4). */
  #record(path: string, kind: 'file' | 'folder' | 'link'): void {
    const known = this.#kinds.get(path);
    if (known === undefined) {
      this.#record(path.slice(0, Math.max(0, path.lastIndexOf('/'))), 'folder');
      this.#spend(path);
    } else if ((known === 'folder') !== (kind === 'folder')) {
      throw refused(path, 'the archive has two entries of this name, and only one is a directory');
    }
    this.#kinds.set(path, kind);
  }

  #spend(name: string): void {
    this.#namesBytes += name.length + overheadBytes;
    if (this.#namesBytes > namesBytesMax)
      throw new OrionError('TOO_LARGE', 'The paths in this archive are too many or too long: split it.');
  }
}

function textFault(text: string): string | undefined {
  if (text.includes('\0') || text.includes('\uFFFD')) return 'its name is not UTF-8';
  return Buffer.byteLength(text) > pathBytesMax ? 'its path is too long' : undefined;
}

/**
 * `source`, which may be gzipped, for a container. The headers are written again, so its parser cannot read anything into them that the filter has not seen.
 * Throws like {@link EntryFilter.entries}, before the end marker.
 */
export const filteredArchive = (
  source: AsyncIterable<Uint8Array>,
  limits: ArchiveLimits,
): AsyncGenerator<Uint8Array, void, undefined> =>
  gathered(rewritten(new EntryFilter(decompressed(source, limits.bytesMax), limits, 'anywhere')));

async function* rewritten(filter: EntryFilter): AsyncGenerator<Uint8Array, void, undefined> {
  for await (const entry of filter.entries()) {
    yield encodeHeader(entry, entry.stamp);
    yield* filter.content(entry);
    if (entry.bytes % blockBytes !== 0) yield Buffer.alloc(paddedBytes(entry.bytes) - entry.bytes);
  }
  yield Buffer.alloc(2 * blockBytes);
}
