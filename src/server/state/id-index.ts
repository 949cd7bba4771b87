// Finds the log index of a recent operation by its id, without keeping the id: hash chains over a ring, as in a compressor's window.
// Why not a Map: 100,000 strings that come and go cost 10 MB, cache misses, and long garbage collections.
//
// I1. Ids leave in the order in which they came, so a chain simply ends at the first one that has left.
// I2. Different ids can have the same hash: the caller compares the record that it finds.

import { assert } from '../../lib/assert.ts';

const firstCapacity = 256;

export class IdIndex {
  /** Ids are numbered from 1. These are the ones that are held, `[first, next)`. */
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

  /** The first result of `look`, which is called with each log index at which `id` may stand (I2). */
  find<Found>(id: string, look: (index: number, id: string) => Found | undefined): Found | undefined {
    const hash = hashOf(id);
    const mask = this.#hashes.length - 1;
    for (let at = this.#newest[hash & mask] ?? 0; at >= this.#first; at = this.#older[at & mask] ?? 0) {
      const found = this.#hashes[at & mask] === hash ? look(this.#indexes[at & mask] ?? 0, id) : undefined;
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
