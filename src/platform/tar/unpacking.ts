// Unpacks one tar file into a directory. Nothing lands outside it, whatever the archive contains:
//
// U1. Its entries pass entry-filter.ts. Their parents are real directories, never links, also those that were there before.
// U2. Symbolic links are created last.
// U3. Existing files and links are replaced. A directory never replaces anything else, nor the reverse.

import {
  closeSync,
  linkSync,
  lstatSync,
  mkdirSync,
  openSync,
  symlinkSync,
  unlinkSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { isErrno } from '../../lib/errors.ts';
import { type ArchiveLimits, EntryFilter } from './entry-filter.ts';
import { type ReadEntry, refused } from './next-entry.ts';
import { TimeSlices } from './time-slices.ts';

export interface Unpacked {
  /** Of the tar file. */
  readonly bytes: number;
  readonly entries: number;
}

export class Unpacking {
  readonly #directory: string;
  readonly #limits: ArchiveLimits;
  /** Paths verified to be real directories. */
  readonly #directories = new Set<string>(['']);
  readonly #links = new Map<string, string>();
  readonly #slices = new TimeSlices();

  constructor(directory: string, limits: ArchiveLimits) {
    this.#directory = directory;
    this.#limits = limits;
  }

  async run(source: AsyncIterable<Uint8Array>): Promise<Unpacked> {
    const filter = new EntryFilter(source, this.#limits);
    for await (const entry of filter.entries()) {
      const { path, kind, mode, target = '' } = entry;
      if (kind === 'folder') this.#enter(path, mode | 0o700);
      else if (kind === 'link') this.#links.set(path, target);
      else if (kind === 'hardLink') this.#linkHard(path, target);
      else await this.#writeFile(entry, filter.content(entry));
      if (this.#slices.isOver) await this.#slices.next();
    }
    for (const [path, target] of this.#links) this.#link(path, target);
    return { bytes: filter.bytesRead, entries: filter.count };
  }

  async #writeFile({ path, mode }: ReadEntry, content: AsyncIterable<Uint8Array>): Promise<void> {
    this.#enterAbove(path);
    this.#links.delete(path);
    const descriptor = this.#replacing(path, (file) => openSync(file, 'wx', mode & 0o777));
    try {
      for await (const part of content) {
        for (let at = 0; at < part.length;) at += writeSync(descriptor, part, at);
        if (this.#slices.isOver) await this.#slices.next();
      }
    } finally {
      closeSync(descriptor);
    }
  }

  #linkHard(path: string, target: string): void {
    if (path === target) return;
    this.#enterAbove(path);
    this.#replacing(path, (file) => linkSync(join(this.#directory, target), file));
    this.#links.delete(path);
  }

  #link(path: string, target: string): void {
    this.#enterAbove(path);
    this.#replacing(path, (file) => symlinkSync(target, file));
  }

  /** Calls `create` for `path`, replacing an existing file or link (U3). */
  #replacing<T>(path: string, create: (file: string) => T): T {
    const file = join(this.#directory, path);
    try {
      return create(file);
    } catch (error) {
      if (!isErrno(error, 'EEXIST')) throw error;
    }
    if (lstatSync(file).isDirectory()) throw refused(path, 'a directory of that name exists');
    unlinkSync(file);
    return create(file);
  }

  #enterAbove(path: string): void {
    const end = path.lastIndexOf('/');
    if (end !== -1) this.#enter(path.slice(0, end), 0o777);
  }

  /** Creates the directory `path` and its parents if they are missing. */
  #enter(path: string, mode: number): void {
    if (this.#directories.has(path)) return;
    this.#enterAbove(path);
    const file = join(this.#directory, path);
    try {
      mkdirSync(file, mode);
    } catch (error) {
      if (!isErrno(error, 'EEXIST')) throw error;
      if (!lstatSync(file).isDirectory()) throw refused(path, 'it exists and is not a directory');
    }
    this.#directories.add(path);
  }
}
