// A lookup table for an index file (index-file.ts), which can otherwise only be read in order. Callers create
// one for a key, such as the inode or the content, `load` it once, and then `find` entries. It takes 8 bytes
// of memory for each entry.

import * as fs from 'node:fs';
import { crc32 } from 'node:zlib';
import { hashBytes } from './blocks.ts';
import { decodeEntry, encodeEntry, type Entry, fixedBytes, partsOfEntry } from './entry.ts';
import { headerBytes, readFrameAt, readFrames } from './frames.ts';
import type { Work } from './work.ts';

const { inode, mtime, path, size, hashes } = partsOfEntry;

/** Each returns a checksum of the key, from the binary form. `start` is the size and the first block. */
const checksums = {
  inode: (body: Buffer): number => crc32(inode(body)),
  path: (body: Buffer): number => crc32(path(body)),
  nameSizeMtime: (body: Buffer): number =>
    crc32(path(body).subarray(path(body).lastIndexOf(0)), crc32(mtime(body), crc32(size(body)))),
  content: (body: Buffer): number => crc32(hashes(body), crc32(size(body))),
  start: (body: Buffer): number => crc32(hashes(body).subarray(0, hashBytes), crc32(size(body))),
};

/** No two entries of an index begin within this many bytes. */
export const entryBytesMin = headerBytes + fixedBytes;

/** A slot has 28 bits of the checksum, followed by 36 bits of the offset in the file. */
const offsetBits = 0xf;

export interface Located {
  readonly entry: Entry;
  readonly offset: number;
}

/** Must be closed. */
export class Catalog {
  readonly #path: string;
  readonly #checksum: (body: Buffer) => number;
  #file: number | undefined;
  /** Sorted slots, each as its low and its high half. */
  #halves = new Uint32Array(0);
  /** By the first slot of a key: how many of its entries {@link take} has returned. */
  #taken: Uint32Array | undefined;

  constructor(index: string, key: keyof typeof checksums) {
    this.#path = index;
    this.#checksum = checksums[key];
  }

  /** Reads the index, once. It may be renamed or removed afterwards. */
  async load(work: Work): Promise<this> {
    if (this.#file !== undefined) return this;
    const file = fs.openSync(this.#path, 'r');
    try {
      const halves = new Uint32Array(2 * Math.ceil(fs.fstatSync(file).size / entryBytesMin));
      let [length, offset] = [0, 0];
      for (const body of readFrames(this.#path)) {
        halves[length++] = offset;
        halves[length++] = (this.#checksum(body) & ~offsetBits) | Math.floor(offset / 2 ** 32);
        offset += headerBytes + body.length;
        if (length % 512 === 0) await work.yield();
      }
      new BigUint64Array(halves.buffer, 0, length / 2).sort();
      [this.#halves, this.#file] = [halves.subarray(0, length), file];
      return this;
    } catch (error) {
      fs.closeSync(file);
      throw error;
    }
  }

  /** Up to `max` entries that have the key of `probe` and pass `test`, which must also rule out other keys. */
  find(probe: Entry, test: (entry: Entry) => boolean, max = 1): Located[] {
    const found: Located[] = [];
    const [first, end] = this.#rangeOf(probe);
    for (let slot = first; slot < end && found.length < max; slot++) {
      const located = this.#at(slot);
      if (test(located.entry)) found.push(located);
    }
    return found;
  }

  /** The next entry that probably has the key of `probe`. Each is returned once, so that equal files pair up in their order. */
  take(probe: Entry): Entry | undefined {
    const [first, end] = this.#rangeOf(probe);
    this.#taken ??= new Uint32Array(this.#halves.length / 2);
    const taken = this.#taken[first] ?? 0;
    if (first + taken >= end) return undefined;
    this.#taken[first] = taken + 1;
    return this.#at(first + taken).entry;
  }

  close(): void {
    if (this.#file !== undefined) fs.closeSync(this.#file);
    [this.#halves, this.#file] = [new Uint32Array(0), undefined];
  }

  #at(slot: number): Located {
    const [low = 0, high = 0] = this.#halves.subarray(2 * slot, 2 * slot + 2);
    const offset = low + (high & offsetBits) * 2 ** 32;
    return { entry: decodeEntry(readFrameAt(this.#file ?? -1, offset)), offset };
  }

  #rangeOf(probe: Entry): [number, number] {
    const key = (this.#checksum(encodeEntry(probe)) & ~offsetBits) >>> 0;
    return [this.#firstFrom(key), this.#firstFrom(key + offsetBits + 1)];
  }

  #firstFrom(high: number): number {
    let [from, to] = [0, this.#halves.length / 2];
    while (from < to) {
      const middle = (from + to) >>> 1;
      if ((this.#halves[2 * middle + 1] ?? 0) < high) from = middle + 1;
      else to = middle;
    }
    return from;
  }
}
