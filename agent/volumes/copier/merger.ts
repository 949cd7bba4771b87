// Derives a holder's new index from its old one and the changes of a pass, and rejects changes that do not
// fit. incoming.ts calls `merge` for each change as it arrives, and `copyBefore(undefined)` at the end. The
// files of the copy are not changed.

import * as fs from 'node:fs';
import { OrionError } from '../../../src/lib/errors.ts';
import { blockCountOf, hashBytes, Hasher, unreadableHash } from './blocks.ts';
import { Catalog, entryBytesMin } from './catalog.ts';
import type { Change } from './changes.ts';
import { type Entry, isBelow, quotePath } from './entry.ts';
import { IndexReader } from './index-file.ts';
import { copierLimits } from './limits.ts';
import { pagesOf, type Patch, patchBetween } from './pages.ts';
import type { Tree } from './tree.ts';
import type { Work } from './work.ts';

interface MergerOptions {
  /** The file of the index before the pass. */
  readonly base: string;
  readonly key: string;
  readonly add: (entry: Entry) => void;
  /** The files, if they match `base`. Patches need them. */
  readonly tree: Tree | undefined;
  readonly work: Work;
}

/** What has happened to a file of the base. */
const [taken, dropped] = [1, 2];

/** Must be closed. */
export class Merger {
  /** Of the moves whose source stays, or is used again. */
  copiedBytes = 0;
  /** See `ApplyOptions`. */
  isPlain = true;
  readonly #options: MergerOptions;
  readonly #base: IndexReader;
  readonly #paths: Catalog;
  readonly #hasher: Hasher;
  /** By the offset of an entry in the base. */
  readonly #fates: Uint8Array;
  /** The last `put`, which blocks may follow. */
  #open: { readonly entry: Entry; readonly isKept: boolean; file?: number | undefined } | undefined;
  #lastPath: string | undefined;
  #comparedBlocks = 0;

  constructor(options: MergerOptions) {
    this.#options = options;
    this.#base = new IndexReader(options.base);
    this.#paths = new Catalog(options.base, 'path');
    this.#hasher = new Hasher(options.key);
    this.#fates = new Uint8Array(
      Math.ceil((fs.statSync(options.base, { throwIfNoEntry: false })?.size ?? 0) / entryBytesMin),
    );
  }

  async merge(change: Change): Promise<void> {
    if (change.kind === 'block') return this.#mergeBlock(change);
    const path = change.kind === 'put' ? change.entry.path : change.path;
    if (this.#lastPath !== undefined && this.#lastPath >= path)
      throw new OrionError('MALFORMED', 'changes are out of order');
    this.#lastPath = path;
    await this.copyBefore(path);
    const isKept = change.kind === 'put' && !change.isNew;
    const known = isKept ? this.#base.take(path) : undefined;
    if (!isKept) await this.#drop(path);
    if (change.kind === 'remove') return undefined;
    const { entry, from } = change;
    const hashes = Buffer.alloc(blockCountOf(entry.size) * hashBytes);
    const source = from === undefined ? known : await this.#take({ ...entry, path: from });
    source?.hashes.copy(hashes);
    // A moved file may be duplicated, and then inherits a default ACL.
    this.isPlain &&= from === undefined && entry.attributes === '' && (known?.attributes ?? '') === '';
    this.#open = { entry: { ...entry, hashes }, isKept };
    return undefined;
  }

  /** Leaves out the pages that the copy has already of the block that was merged last. That takes a read, so only a few get it. */
  trim(change: Change): Change {
    if (change.kind !== 'block' || change.pages !== undefined || change.data.length <= copierLimits.pageBytes)
      return change;
    const old = this.#comparedBlocks < copierLimits.comparedBlocksMax ? this.#read(change.block) : undefined;
    if (old === undefined || old.hash === unreadableHash) return change;
    this.#comparedBlocks++;
    return { ...change, ...patchBetween(old.data, change.data) };
  }

  async copyBefore(path: string | undefined): Promise<void> {
    const { add, work } = this.#options;
    if (this.#open !== undefined) add(this.#open.entry);
    this.#closeFile();
    for (let entry = this.#base.takeBefore(path); entry !== undefined; entry = this.#base.takeBefore(path)) {
      add(entry);
      if (work.isDue) await work.yield();
    }
  }

  close(): void {
    this.#closeFile();
    this.#base.close();
    this.#paths.close();
  }

  #mergeBlock({ block, data, pages }: Change & { kind: 'block' }): void {
    const { blockBytes } = copierLimits;
    const entry = this.#open?.entry;
    const length = Math.min(blockBytes, (entry?.size ?? 0) - block * blockBytes);
    const whole = pages === undefined ? data : length === blockBytes && this.#patched(block, { pages, data });
    if (entry === undefined || length <= 0 || !whole || ![0, length].includes(whole.length))
      throw new OrionError('MALFORMED', 'a block does not fit its file');
    this.#hasher.hash(whole).copy(entry.hashes, block * hashBytes);
  }

  #patched(block: number, patch: Patch): Buffer | undefined {
    const data = this.#read(block)?.data;
    if (data !== undefined) for (const { offset, page } of pagesOf(patch)) page.copy(data, offset);
    return data;
  }

  /** The block that the file of the last `put` has before the pass. */
  #read(block: number): ReturnType<Hasher['readBlock']> | undefined {
    const open = this.#open;
    if (open?.isKept !== true) return undefined;
    open.file ??= this.#options.tree?.openAt(open.entry.path);
    return open.file === undefined ? undefined : this.#hasher.readBlock(open.file, open.entry.size, block);
  }

  async #take(source: Entry): Promise<Entry> {
    const [found] = (await this.#paths.load(this.#options.work)).find(
      source,
      ({ path }) => path === source.path,
    );
    if (found?.entry.kind !== 'file' || found.entry.size !== source.size)
      throw new OrionError('MALFORMED', `invalid move from ${quotePath(source.path)}`);
    this.copiedBytes += source.size;
    this.#note(found.offset, source.size, taken);
    return found.entry;
  }

  async #drop(path: string): Promise<void> {
    const { work } = this.#options;
    for (
      let next = this.#base.peek();
      next && (next.path === path || isBelow(next.path, path));
      next = this.#base.peek()
    ) {
      this.#note(this.#base.offset, next.size, dropped);
      this.#base.takeBefore(undefined);
      if (work.isDue) await work.yield();
    }
  }

  #note(offset: number, size: number, fate: number): void {
    const slot = Math.floor(offset / entryBytesMin);
    const before = this.#fates[slot] ?? 0;
    this.#fates[slot] = before | fate;
    if ((before ^ fate) === (taken | dropped)) this.copiedBytes -= size;
  }

  #closeFile(): void {
    if (this.#open?.file !== undefined) fs.closeSync(this.#open.file);
    this.#open = undefined;
  }
}
