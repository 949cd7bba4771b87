// Finds the log index of a recent operation by its id without storing the id, using hash chains over a ring
// as in a compressor's window.
// A Map with a turnover of 100,000 strings would cost 10 MB, cache misses and long garbage collections.
// I1. Ids are evicted in insertion order, so a chain simply ends at the first evicted one.
// I2. Different ids can have the same hash, so the caller verifies the record that it finds.

import { assert } from '../../lib/assert.ts';

const firstCapacity = 256;

export class IdIndex {
  /** Ids are numbered from 1. The index holds `[first, next)`. */
  #first = 1;
  #next = 1;
  /** By number, modulo the capacity. */
  #hashes = new Int32Array(firstCapacity);
  #indexes = new Float64Array(firstCapacity);
  /** The number of the next older id in the same chain. */
  #older = new Float64Array(firstCapacity);
  /** By hash, modulo the capacity: the number of the newest id. */
  #newest = new Float64Array(firstCapacity);

  push(id: string, index: number): void {
    if (this.#next - this.#first === this.#hashes.length) this.#grow();
    this.#put(this.#next, hashOf(id), index);
    this.#next += 1;
  }

  dropOldest(count: number): void {
    this.#first += count;
    assert(this.#first <= this.#next, 'only ids that are held leave');
  }

  /** Calls `lookup` with each candidate log index of `id` (I2), and returns its first defined result. */
  find<Found>(id: string, lookup: (index: number, id: string) => Found | undefined): Found | undefined {
    const hash = hashOf(id);
    const mask = this.#hashes.length - 1;
    for (let at = this.#newest[hash & mask] ?? 0; at >= this.#first; at = this.#older[at & mask] ?? 0) {
      const found = this.#hashes[at & mask] === hash ? lookup(this.#indexes[at & mask] ?? 0, id) : undefined;
      if (found !== undefined) return found;
    }
    return undefined;
  }

  #put(number: number, hash: number, index: number): void {
    const mask = this.#hashes.length - 1;
    this.#hashes[number & mask] = hash;
    this.#indexes[number & mask] = index;
    this.#older[number & mask] = this.#newest[hash & mask] ?? 0;
    this.#newest[hash & mask] = number;
  }

  #grow(): void {
    const [hashes, indexes] = [this.#hashes, this.#indexes];
    const mask = hashes.length - 1;
    const capacity = hashes.length * 2;
    this.#hashes = new Int32Array(capacity);
    this.#indexes = new Float64Array(capacity);
    this.#older = new Float64Array(capacity);
    this.#newest = new Float64Array(capacity);
    for (let at = this.#first; at < this.#next; at += 1) {
      this.#put(at, hashes[at & mask] ?? 0, indexes[at & mask] ?? 0);
    }
  }
}

/** FNV-1a. Ids are random, or digests. */
function hashOf(id: string): number {
  let hash = 0x81_1c_9d_c5 | 0;
  for (let at = 0; at < id.length; at += 1) hash = Math.imul(hash ^ id.charCodeAt(at), 0x01_00_01_93);
  return hash;
}
