// Computes the changes that one target needs, by merging the entries of a pass with the index that the target
// has. pass.ts creates a `Differ` for each target. For each entry in path order, it calls `skip` or `begin`,
// and then `sendBlock` for each block that the target `lacks`.
//
// D1. A file whose content the target has at another path is moved there. A file that is not read yet is
//     recognised by its size and its first block. That is only a guess, after which the blocks that differ
//     are sent as usual.

import { hashAt, zeroHash } from './blocks.ts';
import { Catalog } from './catalog.ts';
import type { Change } from './changes.ts';
import {
  type Entry,
  hasSameContent,
  hasSameMetadata,
  isBelow,
  isUnread,
  noBytes,
  parentOf,
} from './entry.ts';
import { IndexReader } from './index-file.ts';
import type { PageSums } from './pages.ts';
import { PathFilter } from './path-filter.ts';
import type { Work } from './work.ts';

export interface Target {
  /** The file of the index that it has. Absent: it has nothing. */
  readonly base: string | undefined;
  /** The data of a block is valid until this resolves. */
  send(change: Change): Promise<void> | void;
  /** Called if it needs a block that is rotten on the owner (P1 of pass.ts). It will not get the new index. */
  readonly refuse?: ((entry: Entry) => void) | undefined;
  readonly takesMoves?: boolean | undefined;
  /** Present if it takes patches. */
  readonly pageSums?: PageSums | undefined;
}

/** Must be closed. */
export class Differ {
  readonly #target: Target;
  readonly #base: IndexReader;
  /** The directories that lead to the current entry. */
  readonly #parents: { readonly entry: Entry; isPut: boolean }[] = [];
  /** The target's hashes of the current file. */
  #hashes = noBytes;
  #isPut = false;
  #isMoved = false;
  readonly #byContent: Catalog;
  readonly #byStart: Catalog;
  /** The files that a move has replaced. Their further names must be linked again. */
  readonly #replaced = new PathFilter();

  constructor(target: Target) {
    this.#target = target;
    this.#base = new IndexReader(target.base);
    this.#byContent = new Catalog(target.base ?? '', 'content');
    this.#byStart = new Catalog(target.base ?? '', 'start');
  }

  /** Moves on to `entry` if that needs no known change, which is the common case and needs no `await`. */
  skip(entry: Entry): boolean {
    const known = this.#base.peek();
    if (known?.path !== entry.path || !hasSameMetadata(known, entry)) return false;
    if (
      entry.kind === 'link'
        ? this.#replaced.mayHave(entry.target)
        : !isUnread(entry) && !hasSameContent(known, entry)
    )
      return false;
    this.#base.take(entry.path);
    this.#leaveFor(entry.path);
    this.#enter(entry, known.hashes, false);
    return true;
  }

  /** `firstHash`: of the first block of a file. */
  async begin(entry: Entry, firstHash: () => Buffer, work: Work): Promise<void> {
    await this.removeBefore(entry.path, work);
    if (this.skip(entry)) return;
    const known = this.#base.take(entry.path);
    const isKept = known?.kind === entry.kind && (entry.kind === 'file' || entry.kind === 'directory');
    this.#leaveFor(entry.path);
    const kept = isKept ? known : undefined;
    const source = await this.#findMoveSource(entry, kept, firstHash, work);
    if (source !== undefined && isKept) this.#replaced.add(entry.path);
    await this.#send({
      kind: 'put',
      entry,
      isNew: !isKept,
      ...(source && { isNew: true, from: source.path }),
    });
    this.#enter(entry, (source ?? kept)?.hashes ?? noBytes, true);
    this.#isMoved = source !== undefined;
  }

  async removeBefore(path: string | undefined, work: Work): Promise<void> {
    for (let gone = this.#base.takeBefore(path); gone !== undefined; gone = this.#base.takeBefore(path)) {
      this.#leaveFor(gone.path);
      // Otherwise it has gone with its directory.
      if (this.#parents.at(-1)?.entry.path === parentOf(gone.path))
        await this.#send({ kind: 'remove', path: gone.path });
      if (work.isDue) await work.yield();
    }
  }

  lacksDataOf(entry: Entry): boolean {
    return entry.size > 0 && !entry.hashes.equals(this.#hashes);
  }

  lacks(block: number, hash: Buffer): boolean {
    return !hash.equals(hashAt(this.#hashes, block));
  }

  async sendBlock(entry: Entry, block: number, hash: Buffer, data: Buffer): Promise<void> {
    if (!this.#isPut) await this.#send({ kind: 'put', entry, isNew: false });
    this.#isPut = true;
    if (hash.equals(zeroHash)) return this.#target.send({ kind: 'block', block, data: noBytes });
    const patch = this.#isMoved
      ? undefined
      : this.#target.pageSums?.patchOf(hashAt(this.#hashes, block), hash, data);
    return this.#target.send({ kind: 'block', block, data, ...patch });
  }

  refuse(entry: Entry): void {
    this.#target.refuse?.(entry);
  }

  close(): void {
    for (const reader of [this.#base, this.#byContent, this.#byStart]) reader.close();
  }

  /** The file of the target that `entry` was probably renamed from (D1). `kept`: its file at this path. */
  async #findMoveSource(
    entry: Entry,
    kept: Entry | undefined,
    firstHash: () => Buffer,
    work: Work,
  ): Promise<Entry | undefined> {
    if (this.#target.takesMoves !== true || entry.size === 0 || hasSameContent(kept, entry)) return undefined;
    if (!isUnread(entry)) {
      const next = (await this.#byContent.load(work)).take(entry);
      const equal = hasSameContent(next, entry)
        ? next
        : this.#byContent.find(entry, (one) => hasSameContent(one, entry))[0]?.entry;
      // A pause preserves only the blocks that differ from `kept`.
      if (equal !== undefined || kept !== undefined) return equal;
    }
    const hashes = firstHash();
    if (hashes.equals(zeroHash) || hashes.equals(hashAt(kept?.hashes ?? noBytes, 0))) return undefined;
    const similar = (await this.#byStart.load(work)).take({ ...entry, hashes });
    return similar?.size === entry.size && (kept === undefined || similar.mtimeUs === entry.mtimeUs)
      ? similar
      : undefined;
  }

  #enter(entry: Entry, hashes: Buffer, isPut: boolean): void {
    if (entry.kind === 'directory') this.#parents.push({ entry, isPut });
    this.#hashes = hashes;
    this.#isPut = isPut;
    this.#isMoved = false;
  }

  #leaveFor(path: string): void {
    while (this.#parents.length > 1 && !isBelow(path, this.#parents.at(-1)?.entry.path ?? ''))
      this.#parents.pop();
  }

  /** Sends a change after a `put` of all its parent directories, as changes.ts requires. */
  async #send(change: Change): Promise<void> {
    for (const parent of this.#parents) {
      if (!parent.isPut) await this.#target.send({ kind: 'put', entry: parent.entry, isNew: false });
      parent.isPut = true;
    }
    await this.#target.send(change);
  }
}
