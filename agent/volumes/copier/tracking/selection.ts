// The paths of a tree that may differ from its last index. A scan visits only those, and takes the other entries from that index.

import type { Catalog } from '../catalog.ts';
import { blankEntry, type Entry, isBelow, parentOf } from '../entry.ts';
import { IndexReader } from '../index-file.ts';
import { copierLimits } from '../limits.ts';
import type { Work } from '../work.ts';

export type Batches = AsyncIterable<readonly Entry[]> | Iterable<readonly Entry[]>;

export class Selection {
  /** The last index, by inode. */
  readonly known: Catalog;
  /** How many entries a scan visits. */
  size = 0;
  /** For each selected path, the selected names in it. */
  readonly #names = new Map<string, string[]>([['', []]]);
  readonly #trees = new Set<string>();

  constructor(known: Catalog) {
    this.known = known;
  }

  /** Whether whole subtrees are selected. Entries may then be gone without any visited stamp showing it. */
  get hasTrees(): boolean {
    return this.#trees.size > 0;
  }

  /** Adds an entry and its parents. */
  add(path: string): void {
    const added: string[] = [];
    for (let above = path; !this.#names.has(above); above = parentOf(above)) added.push(above);
    for (const one of added.toReversed()) {
      const parent = parentOf(one);
      this.#names
        .set(one, [])
        .get(parent)
        ?.push(one.slice(parent.length + 1));
    }
  }

  /** Also adds all that is below it. */
  addTree(path: string): void {
    this.add(path);
    this.#trees.add(path);
  }

  /** Adds the paths that these files had in the last index. */
  addInodes(inodes: Iterable<bigint>): void {
    for (const inode of inodes)
      for (const { entry } of this.known.find(
        { ...blankEntry, inode },
        (one) => one.inode === inode,
        Infinity,
      ))
        this.add(entry.path);
  }

  covers(path: string): boolean {
    if (this.#names.has(path)) return true;
    for (let above = path; this.hasTrees && above !== ''; above = parentOf(above))
      if (this.#trees.has(above)) return true;
    return false;
  }

  /** In descending order. Undefined: all of the directory. */
  namesIn(path: string): string[] | undefined {
    return this.#trees.has(path) ? undefined : this.#names.get(path)?.toSorted((a, b) => (a < b ? 1 : -1));
  }

  /** All entries of the tree: the `visited` ones, and those of the last `index` that were not selected. */
  async *complete(visited: Batches, index: string, work: Work): AsyncGenerator<readonly Entry[], void> {
    const reader = new IndexReader(index);
    const names = this.#names;
    /** The last index says nothing about what is below this path. */
    let replaced: string | undefined;
    const isReplaced = (path: string): boolean => replaced !== undefined && isBelow(path, replaced);
    async function* before(path: string | undefined): AsyncGenerator<readonly Entry[], void> {
      const batch: Entry[] = [];
      for (let known = reader.takeBefore(path); known !== undefined; known = reader.takeBefore(path)) {
        if (isReplaced(known.path)) await work.yield();
        else if (names.has(known.path)) replaced = known.path;
        else if (batch.push(known) === copierLimits.batchEntries) yield batch.splice(0);
      }
      yield batch;
    }
    try {
      for await (const batch of visited) {
        for (const entry of batch) {
          const { path, kind } = entry;
          if ((reader.peek()?.path ?? path) < path) yield* before(path);
          reader.take(path);
          if (!isReplaced(path) && (kind !== 'directory' || this.#trees.has(path))) replaced = path;
          yield [entry];
        }
      }
      yield* before(undefined);
    } finally {
      reader.close();
    }
  }
}
