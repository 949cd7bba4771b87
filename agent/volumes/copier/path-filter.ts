// A Bloom filter for paths, with one hash function. It takes constant memory, and `mayHave` can return true
// for a path that was never added.

import { crc32 } from 'node:zlib';

const filterBytes = 2 ** 21;

export class PathFilter {
  #bits: Uint8Array | undefined;

  add(path: string): void {
    const [byte, bit] = bitPosition(path);
    this.#bits ??= new Uint8Array(filterBytes);
    this.#bits[byte] = (this.#bits[byte] ?? 0) | bit;
  }

  mayHave(path: string): boolean {
    const [byte, bit] = bitPosition(path);
    return ((this.#bits?.[byte] ?? 0) & bit) !== 0;
  }
}

function bitPosition(path: string): [number, number] {
  const hash = crc32(path);
  return [(hash >>> 3) % filterBytes, 1 << (hash & 7)];
}
