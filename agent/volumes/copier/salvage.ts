// Copy-on-write for an earlier generation that shares its blocks with the copy: a peak (peaks.ts), or thin
// kept data (../thin.ts). Before a commit, keeper.ts passes each file that the transfer will change
// (losses.ts) to `save`, which stores what the generation needs of it.
//
// Why not a tree of hard links: transfers and, after a failover, services write into the files of a copy.
//
// V1. Each block of the generation is saved, or in the copy: at its path, or in a file with the same content.
//     Blocks are found by their hashes (kept-generation-reader.ts), so saving too much, as for a transfer
//     that then fails, is harmless.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { isErrno } from '../../../src/lib/errors.ts';
import { link, rename } from '../../file-systems/operations.ts';
import { unlessUnreadable } from '../directories.ts';
import { changedName } from '../paths.ts';
import { hashAt } from './blocks.ts';
import { type Entry, hasSameContent, noBytes, parentOf, separator } from './entry.ts';
import { IndexReader } from './index-file.ts';
import { blocksOf, contentName, pathName, KeptGenerationReader, savedIn } from './kept-generation-reader.ts';
import { copierLimits } from './limits.ts';
import type { Loss } from './losses.ts';
import type { KeyedIndex } from './records.ts';
import type { Tree } from './tree.ts';
import type { Work } from './work.ts';

export interface Salvaged {
  readonly generation: KeyedIndex;
  /** The directory that gets what is saved. */
  readonly savedBlockDirectory: string;
  /** `older`: a later peak saves all that this one has at the same paths. */
  readonly role: 'newest' | 'older' | 'thin';
  /** The file that precedes each hard link (stale-links.ts). */
  readonly mark?: string;
}

/** Its presence shows that files are overwritten in the directory of `file`, as a database does (detaching.ts). */
export const busyMarkOf = (entry: string, file: Pick<Entry, 'path'>): string =>
  savedIn(entry, pathName({ path: parentOf(file.path) }), 'busy');

/** Must be closed. */
export class Salvage {
  /** Whether it has written anything. The caller syncs the file system. */
  hasSaved = false;
  readonly #salvaged: Salvaged;
  readonly #copy: Tree;
  readonly #index: IndexReader;
  readonly #reader: KeptGenerationReader;

  /** `copy`: before the transfer is applied. */
  constructor(salvaged: Salvaged, copy: Tree, work: Work) {
    const { generation, savedBlockDirectory } = salvaged;
    this.#salvaged = salvaged;
    this.#copy = copy;
    this.#index = new IndexReader(generation.file);
    this.#reader = new KeptGenerationReader({
      generation,
      savedBlockDirectories: [savedBlockDirectory],
      bases: [],
      work,
    });
  }

  /** Saves what the generation would lose with this file (V1). Must be called in path order. */
  async save(loss: Loss): Promise<void> {
    const { had, after, fate } = loss;
    const known = await this.#index.seek(had.path, this.#reader.options.work);
    const isSame = hasSameContent(known, had);
    const twin =
      fate === 'moves' ? undefined : (await this.#reader.twinsOf(had)).find(({ path }) => path !== had.path);
    if (twin !== undefined) await this.#saveAs(contentName(twin), twin, blocksOf(twin), loss);
    if (known === undefined || known.size === 0) return;
    if (fate === 'moves' ? isSame : this.#salvaged.role === 'older') return;
    const has = (entry: Entry | undefined, block: number): boolean =>
      hashAt(entry?.hashes ?? noBytes, block).equals(hashAt(known.hashes, block));
    const isWhole = isSame && known.size <= copierLimits.wholeFileBytes;
    const lost = blocksOf(known).filter((block) => isWhole || (has(had, block) && !has(after, block)));
    if (isSame || lost.length > 0) await this.#saveAs(pathName(known), known, lost, loss);
  }

  close(): void {
    this.#index.close();
    this.#reader.close();
  }

  async #saveAs(
    name: string,
    entry: Entry,
    blocks: readonly number[],
    { had, after, fate }: Loss,
  ): Promise<void> {
    const { savedBlockDirectory, role } = this.#salvaged;
    const file = this.#copy.openAt(had.path);
    if (file === undefined) return;
    this.hasSaved = true;
    try {
      const link = savedIn(savedBlockDirectory, name, 'file');
      const isLinked = fate === 'leaves' && hasSameContent(entry, had) && this.#link(had, link);
      const saved = savedIn(savedBlockDirectory, name, isLinked ? 'file' : 'blocks');
      if (!isLinked) await this.#reader.fill(saved, entry, { blocks, sources: [file] });
      if (role !== 'thin') return;
      if (isLinked || blocks.length === blocksOf(entry).length) this.#show(saved, entry);
      if (after?.kind === 'file') fs.writeFileSync(busyMarkOf(savedBlockDirectory, entry), '');
    } finally {
      fs.closeSync(file);
    }
  }

  /** False if its blocks must be copied. No hard link leaves a btrfs subvolume, but a reflink does. */
  #link({ path }: Entry, to: string): boolean {
    if (this.#salvaged.mark !== undefined) fs.writeFileSync(this.#salvaged.mark, '');
    try {
      link(this.#copy.at(path), to);
      return true;
    } catch (error) {
      if (isErrno(error, 'EXDEV', 'EMLINK', 'EPERM')) return false;
      if (!isErrno(error, 'EEXIST')) throw error;
      // That has the same content, unless it is from a transfer that failed, and was overwritten since.
      const next = `${to}.next`;
      fs.rmSync(next, { force: true });
      link(this.#copy.at(path), next);
      rename(next, to);
      fs.rmSync(next, { force: true });
      return true;
    }
  }

  /** Links a saved file under its real path, for users. Only a convenience, so it may fail, as for a path that is too long. */
  #show(saved: string, { path, size }: Entry): void {
    const at = (below: string): Buffer =>
      Buffer.concat([
        Buffer.from(join(this.#salvaged.savedBlockDirectory, changedName)),
        Buffer.from(below.replaceAll(separator, '/'), 'latin1'),
      ]);
    unlessUnreadable(() => {
      if (saved.endsWith('.blocks')) fs.truncateSync(saved, size);
      fs.mkdirSync(at(parentOf(path)), { recursive: true });
      link(saved, at(path));
    });
  }
}
