// Reads the blocks of an earlier generation that no longer exists as a whole directory: a peak (peaks.ts), or
// thin kept data (../thin.ts). It looks for each block in what transfers have saved (salvage.ts) and in the
// *bases*, the trees that still have the rest, and recognises it by its hash. `save` and `complete` copy such
// blocks into the generation's own directory, which has two kinds of files:
//
//   saved/HASH.file      a hard link to a file that has left the copy, which takes no further space
//   saved/HASH.blocks    overwritten blocks of a file at their offsets; a reflink of all of it, where that is possible
//
// HASH is that of the file's path. For a file that was moved before, or that the generation has twice, it is
// that of its content.

import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { isRoot } from './applier.ts';
import { blockCountOf, hashAt, Hasher, zeroBlock, zeroHash } from './blocks.ts';
import { Catalog } from './catalog.ts';
import { type Entry, hasSameContent } from './entry.ts';
import { writeAll } from './frames.ts';
import { copierLimits } from './limits.ts';
import type { KeyedIndex } from './records.ts';
import { handlePath, Tree } from './tree.ts';
import type { Work } from './work.ts';

const { blockBytes } = copierLimits;

/** A tree that may have files of the generation. Its index, if it has one, shows where they have moved. */
export interface Base {
  readonly data: string;
  readonly index: string | undefined;
}

export interface KeptGenerationOptions {
  readonly generation: KeyedIndex;
  /** The directories with its `saved`, its own first. */
  readonly savedBlockDirectories: readonly string[];
  readonly bases: readonly Base[];
  readonly work: Work;
  /** Awaited after each block that is saved. */
  readonly pace?: ((bytes: number) => Promise<void>) | undefined;
}

const shortHash = (bytes: Buffer): string => createHash('sha256').update(bytes).digest('hex').slice(0, 32);

export const pathName = ({ path }: Pick<Entry, 'path'>): string => shortHash(Buffer.from(path, 'latin1'));

export const contentName = ({ size, hashes }: Entry): string => `${shortHash(hashes)}-${size}`;

export const blocksOf = ({ size }: Entry): number[] =>
  Array.from({ length: blockCountOf(size) }, (_, block) => block);

export const savedIn = (
  savedBlockDirectory: string,
  name: string,
  kind: 'file' | 'blocks' | 'busy',
): string => join(savedBlockDirectory, 'saved', `${name}.${kind}`);

/** The most that `blocks` add to the file `saved`. */
export function missingBytes(entry: Entry, blocks: readonly number[], saved: string): number {
  const filled = blocks.filter((block) => !hashAt(entry.hashes, block).equals(zeroHash)).length;
  const allocated = (fs.statSync(saved, { throwIfNoEntry: false })?.blocks ?? 0) * 512;
  return Math.max(0, Math.min(entry.size, filled * blockBytes) - allocated);
}

/** Must be closed. */
export class KeptGenerationReader {
  readonly options: KeptGenerationOptions;
  readonly #hasher: Hasher;
  readonly #contents: Catalog;
  readonly #bases: readonly { readonly tree: Tree; readonly contents: Catalog | undefined }[];
  /** The files that may have blocks of the last entry. */
  #opened: { readonly entry: Entry; readonly files: number[] } | undefined;

  constructor(options: KeptGenerationOptions) {
    this.options = options;
    this.#hasher = new Hasher(options.generation.key);
    this.#contents = new Catalog(options.generation.file, 'content');
    this.#bases = options.bases.map(({ data, index }) => ({
      tree: new Tree(data),
      contents: index !== undefined && fs.existsSync(index) ? new Catalog(index, 'content') : undefined,
    }));
  }

  /** For bases whose indexes may be replaced meanwhile. */
  async load(): Promise<void> {
    for (const { contents } of this.#bases) await contents?.load(this.options.work);
  }

  /** The first two files of the generation that have this content. */
  async twinsOf(entry: Entry): Promise<Entry[]> {
    const contents = await this.#contents.load(this.options.work);
    return contents.find(entry, (one) => hasSameContent(one, entry), 2).map((found) => found.entry);
  }

  /** Valid until the next call. If no file has the block, `data` is what the most likely one has there. */
  async read(entry: Entry, block: number): Promise<{ readonly data: Buffer; readonly isIntact: boolean }> {
    const files = await this.#open(entry);
    const data = this.#find(entry, block, files);
    return {
      data: data ?? this.#hasher.readBlock(files[0], entry.size, block).data,
      isIntact: data !== undefined,
    };
  }

  /** A saved file that is exactly this entry and no other. `stays`: the copy has its content, so it may still have that file, too. */
  async wholeOf(entry: Entry, stays: boolean): Promise<string | undefined> {
    const [byPath, byContent] = [pathName(entry), contentName(entry)];
    if (this.#saved([byPath, byContent], 'blocks').length > 0) return undefined;
    const [own] = this.#saved([byPath], 'file');
    const path = own ?? this.#saved([byContent], 'file')[0];
    if (path === undefined || (own === undefined && (await this.twinsOf(entry)).length > 1)) return undefined;
    const file = fs.openSync(path, 'r');
    try {
      const { size, mtimeNs, mode, uid, gid, nlink } = fs.fstatSync(file, { bigint: true });
      const isAlike =
        Number(size) === entry.size &&
        Number(mtimeNs / 1_000n) === entry.mtimeUs &&
        (!isRoot() ||
          (Number(mode & 0o7777n) === entry.mode && Number(uid) === entry.uid && Number(gid) === entry.gid));
      return isAlike && !(stays && nlink > 1n) && this.#find(entry, 0, [file]) !== undefined
        ? path
        : undefined;
    } finally {
      fs.closeSync(file);
    }
  }

  /** The path of the file in which {@link save} and {@link complete} collect the blocks of `entry`. */
  placeOf(entry: Entry): string {
    return savedIn(this.options.savedBlockDirectories[0] ?? '', pathName(entry), 'blocks');
  }

  /** Returns a file of its own with all blocks of `entry`. */
  async complete(entry: Entry): Promise<string> {
    const path = this.placeOf(entry);
    await this.fill(path, entry, {
      blocks: blocksOf(entry),
      sources: await this.#open(entry),
      isFinal: true,
    });
    return path;
  }

  /** Adds `blocks` to the file at {@link placeOf}. Returns those that this node does not have. */
  async save(entry: Entry, blocks: readonly number[]): Promise<number[]> {
    return this.fill(this.placeOf(entry), entry, { blocks, sources: await this.#open(entry) });
  }

  /** Adds blocks to a saved file, and returns those that no source has. With `isFinal`, such a block is taken from the first source. */
  async fill(
    path: string,
    entry: Entry,
    options: { blocks: readonly number[]; sources: readonly number[]; isFinal?: boolean },
  ): Promise<number[]> {
    const { blocks, sources, isFinal = false } = options;
    const { work, pace } = this.options;
    const file = openSaved(path, sources[0]);
    const missing: number[] = [];
    try {
      const neededBytes = missingBytes(entry, blocks, path);
      if (neededBytes > copierLimits.reserveStepBytes) work.requireSpace(neededBytes);
      for (const block of blocks) {
        if (work.isDue) await work.yield();
        if (this.#hasher.readBlock(file, entry.size, block).hash.equals(hashAt(entry.hashes, block)))
          continue;
        const data =
          this.#find(entry, block, sources) ??
          (isFinal ? this.#hasher.readBlock(sources[0], entry.size, block).data : undefined);
        if (data === undefined) {
          missing.push(block);
          continue;
        }
        work.claim(data.length);
        work.countRead(data.length);
        writeAll(file, data, block * blockBytes);
        if (pace !== undefined) await pace(data.length);
      }
      return missing;
    } finally {
      fs.closeSync(file);
    }
  }

  close(): void {
    this.#closeFiles();
    this.#contents.close();
    for (const { tree, contents } of this.#bases) {
      tree.close();
      contents?.close();
    }
  }

  #find({ size, hashes }: Entry, block: number, files: readonly number[]): Buffer | undefined {
    const expected = hashAt(hashes, block);
    if (expected.equals(zeroHash)) return zeroBlock.subarray(0, size - block * blockBytes);
    for (const file of files) {
      const { data, hash } = this.#hasher.readBlock(file, size, block);
      if (hash.equals(expected)) return data;
    }
    return undefined;
  }

  async #open(entry: Entry): Promise<readonly number[]> {
    if (this.#opened?.entry === entry) return this.#opened.files;
    this.#closeFiles();
    const { files } = (this.#opened = { entry, files: [] as number[] });
    const names = [pathName(entry), contentName(entry)];
    await this.load();
    for (const path of this.#saved(names, 'file')) files.push(fs.openSync(path, 'r'));
    for (const { tree, contents } of this.#bases) {
      const twins = contents?.find(entry, (one) => hasSameContent(one, entry), 2) ?? [];
      for (const path of new Set([...twins.map((twin) => twin.entry.path), entry.path])) {
        const file = tree.openAt(path);
        if (file !== undefined) files.push(file);
      }
    }
    for (const path of this.#saved(names, 'blocks')) files.push(fs.openSync(path, 'r'));
    return files;
  }

  #saved(names: readonly string[], kind: 'file' | 'blocks'): string[] {
    return this.options.savedBlockDirectories
      .flatMap((savedBlockDirectory) => names.map((name) => savedIn(savedBlockDirectory, name, kind)))
      .filter((path) => fs.existsSync(path));
  }

  #closeFiles(): void {
    for (const file of this.#opened?.files ?? []) fs.closeSync(file);
    this.#opened = undefined;
  }
}

/** A new one is a reflink of `source` if the file system has them, and otherwise empty. */
function openSaved(path: string, source: number | undefined): number {
  try {
    if (source !== undefined && !fs.existsSync(path))
      fs.copyFileSync(handlePath(source), path, fs.constants.COPYFILE_FICLONE_FORCE);
  } catch {
    // Its blocks are copied instead.
  }
  if (fs.existsSync(path)) fs.chmodSync(path, 0o600);
  return fs.openSync(path, fs.constants.O_RDWR | fs.constants.O_CREAT, 0o600);
}
