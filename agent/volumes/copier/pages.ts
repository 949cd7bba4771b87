// Patches: only the changed 8 KiB pages of a block. A database that stops writes out its cache, and so
// touches a page or two in most blocks. The owner finds those pages with `PageSums`, which shortens the last
// copy of a move. A holder finds them with `patchBetween`, to write less.
//
// The checksums of pages are weak, and only in the owner's memory during a move. The holder hashes the whole
// block (I2 of incoming.ts).

import { crc32 } from 'node:zlib';
import { zeroHash } from './blocks.ts';
import { copierLimits } from './limits.ts';

const { blockBytes, pageBytes, pagedBlocksMax } = copierLimits;
const pagesPerBlock = blockBytes / pageBytes;
const allPages = Array.from({ length: pagesPerBlock }, (_, page) => page);

/** `pages` has a bit for each page of the block that `data` has. */
export interface Patch {
  readonly pages: number;
  readonly data: Buffer;
}

const pageAt = (data: Buffer, page: number): Buffer =>
  data.subarray(page * pageBytes, (page + 1) * pageBytes);

/** With their offsets in the block. */
export const pagesOf = ({ pages, data }: Patch): { readonly offset: number; readonly page: Buffer }[] =>
  allPages
    .filter((page) => (pages & (1 << page)) !== 0)
    .map((page, position) => ({ offset: page * pageBytes, page: pageAt(data, position) }));

const keyOf = (hash: Buffer): number => hash.readUIntLE(0, 6);

export class PageSums {
  /** By the hash of a block: where its sums begin. */
  readonly #positions = new Map<number, number>();
  #sums: Uint32Array | undefined;

  add(hash: Buffer, data: Buffer): void {
    if (data.length < blockBytes || hash.equals(zeroHash) || this.#positions.has(keyOf(hash))) return;
    if (this.#positions.size === pagedBlocksMax) this.#positions.clear();
    const position = this.#positions.size * pagesPerBlock;
    this.#sums ??= new Uint32Array(pagedBlocksMax * pagesPerBlock);
    for (const page of allPages) this.#sums[position + page] = crc32(pageAt(data, page));
    this.#positions.set(keyOf(hash), position);
  }

  /** The patch that turns the block with the hash `from` into `data`, whose hash is `to`. Undefined unless both were added. */
  patchOf(from: Buffer, to: Buffer, data: Buffer): Patch | undefined {
    const [before, after] = [from, to].map((hash) => this.#positions.get(keyOf(hash)));
    if (before === undefined || after === undefined) return undefined;
    return patchWith(data, (page) => this.#sums?.[before + page] !== this.#sums?.[after + page]);
  }
}

/** For a holder, which has both blocks. */
export const patchBetween = (old: Buffer, data: Buffer): Patch | undefined =>
  patchWith(data, (page) => !pageAt(old, page).equals(pageAt(data, page)));

function patchWith(data: Buffer, isChanged: (page: number) => boolean): Patch | undefined {
  const changed = allPages.filter(isChanged);
  if (changed.length === 0 || changed.length === pagesPerBlock) return undefined;
  return {
    pages: changed.reduce((bits, page) => bits | (1 << page), 0),
    data: Buffer.concat(changed.map((page) => pageAt(data, page))),
  };
}
