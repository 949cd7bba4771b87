// Reads single entries and files, from a directory that may change or from a generation with checksums. The
// process ends after one request (main.ts), which closes what a source has opened.

import * as fs from 'node:fs';
import { present } from '../../../src/lib/assert.ts';
import { OrionError } from '../../../src/lib/errors.ts';
import { readAttributes } from '../copier/attributes.ts';
import { blockCountOf } from '../copier/blocks.ts';
import { Catalog } from '../copier/catalog.ts';
import { decodeEntry, type Entry, isBelow, parentOf, separator, quotePath } from '../copier/entry.ts';
import { readFrames } from '../copier/frames.ts';
import { KeptGenerationReader, type KeptGenerationOptions } from '../copier/kept-generation-reader.ts';
import { copierLimits } from '../copier/limits.ts';
import { handlePath, type Tree } from '../copier/tree.ts';
import type { Work } from '../copier/work.ts';
import { findOpenFile } from './open-files.ts';

const { blockBytes } = copierLimits;

/** Each name of a file with hard links is a file of its own here. */
export interface Source {
  find(path: string): Promise<Entry | undefined>;
  /** The entries in `directory` whose paths come after `after`. */
  childrenOf(directory: string, after: string): Iterable<Entry> | AsyncIterable<Entry>;
  /** The directories above `path`, and all at and below it, in order and with their attributes. */
  subtreeWithParents(path: string): AsyncIterable<Entry>;
  /**
   * Each block is valid until the next. Throws, at the latest after the last one, if they are not the content
   * of `file`.
   */
  blocksOf(file: Entry): Iterable<Buffer> | AsyncIterable<Buffer>;
}

export const isInSubtreeOrParent = (one: string, path: string): boolean =>
  one === path || isBelow(one, path) || isBelow(path, one);

export const changedMeanwhile = (path: string): OrionError =>
  new OrionError(
    'CONFLICT',
    `${quotePath(path)} has changed meanwhile: try again, or stop the program that writes it.`,
  );

export class TreeSource implements Source {
  readonly #tree: Tree;
  readonly #work: Work;

  constructor(tree: Tree, work: Work) {
    this.#tree = tree;
    this.#work = work;
  }

  async find(path: string): Promise<Entry | undefined> {
    return this.#tree.entryAt(path);
  }

  *childrenOf(directory: string, after: string): Generator<Entry> {
    for (const name of this.#tree.namesIn(directory).toReversed()) {
      const path = directory + separator + name;
      const entry = path > after ? this.#tree.entryAt(path) : undefined;
      if (entry !== undefined) yield entry;
    }
  }

  subtreeWithParents(path: string): AsyncIterable<Entry> {
    return this.withAttributes(this.walk(path));
  }

  /** Like {@link subtreeWithParents}, without attributes. */
  *walk(path: string): Generator<Entry> {
    const namesIn = (directory: string): string[] | undefined =>
      isBelow(path, directory) ? path.slice(directory.length + 1).split(separator, 1) : undefined;
    for (const found of this.#tree.walk(new Set(), this.#work, { selection: { namesIn } })) {
      const entry = found.kind === 'link' ? this.#tree.entryAt(found.path) : found;
      if (entry !== undefined) yield entry;
    }
  }

  /** A file at or below `path` that a program has open for writing. */
  findOpenFile(path: string): Entry | undefined {
    return findOpenFile(this.#tree, this.walk(path));
  }

  async *withAttributes(entries: Iterable<Entry>): AsyncGenerator<Entry> {
    const batch: Entry[] = [];
    for (const entry of entries) {
      if (batch.push(entry) < copierLimits.batchEntries) continue;
      await readAttributes(this.#tree, batch, this.#work);
      yield* batch.splice(0);
    }
    await readAttributes(this.#tree, batch, this.#work);
    yield* batch;
  }

  *blocksOf(entry: Entry): Generator<Buffer> {
    const file = this.#tree.openFile(entry);
    if (file === undefined) throw changedMeanwhile(entry.path);
    try {
      yield* readBlocks(file, entry);
      const { ctimeNs, size } = fs.fstatSync(file, { bigint: true });
      if (ctimeNs !== entry.ctimeNs || Number(size) !== entry.size) throw changedMeanwhile(entry.path);
    } finally {
      fs.closeSync(file);
    }
  }
}

/** Each block is valid until the next. */
export function* readBlocks(file: number, { path, size }: Entry): Generator<Buffer> {
  const buffer = Buffer.allocUnsafe(Math.min(size, blockBytes));
  for (let position = 0; position < size; position += blockBytes) {
    const data = buffer.subarray(0, size - position);
    if (fs.readSync(file, data, 0, data.length, position) < data.length) throw changedMeanwhile(path);
    yield data;
  }
}

/** Verifies each block by its hash. */
export class IndexSource implements Source {
  readonly #options: KeptGenerationOptions;
  readonly #paths: Catalog;
  #reader: KeptGenerationReader;

  constructor(options: KeptGenerationOptions) {
    // Transfers replace the index of a copy meanwhile.
    const file = handlePath(fs.openSync(options.generation.file, 'r'));
    this.#options = { ...options, generation: { ...options.generation, file } };
    this.#paths = new Catalog(file, 'path');
    this.#reader = new KeptGenerationReader(this.#options);
  }

  async find(path: string): Promise<Entry | undefined> {
    const first = await this.#select(path, (one) => one === path).next();
    return first.done === true ? undefined : first.value;
  }

  childrenOf(directory: string, after: string): AsyncIterable<Entry> {
    return this.#select(directory, (one) => one > after && parentOf(one) === directory);
  }

  subtreeWithParents(path: string): AsyncIterable<Entry> {
    return this.#select(path, (one) => isInSubtreeOrParent(one, path));
  }

  async *blocksOf(entry: Entry): AsyncGenerator<Buffer> {
    const file = { ...entry, path: entry.target || entry.path };
    for (let block = 0; block < blockCountOf(file.size); block++) {
      let read = await this.#reader.read(file, block);
      if (!read.isIntact) {
        // A transfer may just have moved this block from the copy into thin kept data.
        this.#reader.close();
        this.#reader = new KeptGenerationReader(this.#options);
        read = await this.#reader.read(file, block);
      }
      if (!read.isIntact)
        throw new OrionError(
          'CONFLICT',
          `${quotePath(entry.path)} is damaged in this entry of the history: choose another one.`,
        );
      yield read.data;
    }
  }

  /**
   * Reads the index up to the end of `last`. A further name of a file keeps the first one as its `target`.
   */
  async *#select(last: string, isWanted: (path: string) => boolean): AsyncGenerator<Entry, void> {
    const { generation, work } = this.#options;
    for (const body of readFrames(generation.file)) {
      const entry = decodeEntry(body);
      const { path, kind, target } = entry;
      if (path > last && !isBelow(path, last)) return;
      if (work.isDue) await work.yield();
      if (!isWanted(path)) continue;
      if (kind === 'link') {
        const paths = await this.#paths.load(work);
        const [first] = paths.find({ ...entry, path: target }, (one) => one.path === target);
        yield { ...present(first, 'a link follows its file').entry, path, target };
      } else yield entry;
    }
  }
}
