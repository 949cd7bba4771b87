// One pass over a tree. It writes the tree's index, and sends each target the changes from the index that the target has.
//
// P1. Each block is read once, for its hash and for all targets. So afterwards every target has exactly the new index, even if the
//     files changed meanwhile. Whether that is a state of the tree at one moment is for capture.ts to decide.

import * as fs from 'node:fs';
import { OrionError } from '../../../src/lib/errors.ts';
import { blockCountOf, hashAt, hashBytes, Hasher, zeroHash } from './blocks.ts';
import { type Change, isCopyable } from './changes.ts';
import { type Entry, hasSameMetadata, isBelow, isUnread, noBytes, parentOf, shown } from './entry.ts';
import { IndexReader, type Summary, writeIndex } from './index-file.ts';
import { type Scan, scanEntries } from './scan.ts';
import type { Work } from './work.ts';

export interface Target {
  /** The file of the index that it has. Absent: it has nothing. */
  readonly base: string | undefined;
  /** The data of a block is valid until this resolves. */
  send(change: Change): Promise<void> | void;
}

export interface PassInput {
  readonly batches: AsyncIterable<readonly Entry[]> | Iterable<readonly Entry[]>;
  /** Undefined if the file is gone. */
  readonly open: (entry: Entry) => number | undefined;
}

export interface PassOptions {
  readonly key: string;
  readonly targets: readonly Target[];
  /** Where the index goes. */
  readonly file: string | undefined;
  readonly work: Work;
}

export const inputOf = (scan: Scan): PassInput => ({
  batches: scanEntries(scan),
  open: (entry) => scan.tree.openFile(entry),
});

export async function runPass(input: PassInput, { key, targets, file, work }: PassOptions): Promise<Summary> {
  const hasher = new Hasher(key);
  const differs = targets.map((target) => new Differ(target));
  try {
    return await writeIndex(file, work, async (add) => {
      for await (const batch of input.batches) {
        for (const entry of batch) {
          for (const differ of differs) if (!differ.skip(entry)) await differ.begin(entry, work);
          if (isUnread(entry) || differs.some((differ) => differ.lacksDataOf(entry)))
            entry.hashes = await readFile(entry, input, hasher, differs, work);
          add(entry);
          if (work.isDue) await work.breathe();
        }
      }
      for (const differ of differs) await differ.removeBefore(undefined, work);
    });
  } finally {
    for (const differ of differs) differ.close();
  }
}

async function readFile(
  entry: Entry,
  input: PassInput,
  hasher: Hasher,
  differs: readonly Differ[],
  work: Work,
): Promise<Buffer> {
  if (!isCopyable(entry.size))
    throw new OrionError('TOO_LARGE', `${shown(entry.path)} is larger than 1 TiB; exclude it`);
  const hashes = Buffer.allocUnsafe(blockCountOf(entry.size) * hashBytes);
  const file = input.open(entry);
  try {
    for (const { block, data, hash } of hasher.read(file, entry.size)) {
      hash.copy(hashes, block * hashBytes);
      for (const differ of differs) {
        if (differ.lacks(block, hash))
          await differ.sendBlock(entry, block, hash === zeroHash ? noBytes : data);
      }
      work.countRead(data.length);
      if (work.isDue) await work.breathe();
    }
    return hashes;
  } finally {
    if (file !== undefined) fs.closeSync(file);
  }
}

/** Compares the entries of a pass with the index of one target. */
class Differ {
  readonly #target: Target;
  readonly #base: IndexReader;
  /** The directories that lead to the current entry. */
  readonly #parents: { readonly entry: Entry; isPut: boolean }[] = [];
  /** The target's hashes of the current file. */
  #hashes = noBytes;
  #isPut = false;

  constructor(target: Target) {
    this.#target = target;
    this.#base = new IndexReader(target.base);
  }

  /** Moves on to `entry` if that needs no change of metadata, which is the common case and needs no `await`. */
  skip(entry: Entry): boolean {
    const known = this.#base.peek();
    if (known?.path !== entry.path || !hasSameMetadata(known, entry)) return false;
    this.#base.take(entry.path);
    this.#leaveFor(entry.path);
    this.#enter(entry, known.hashes, false);
    return true;
  }

  async begin(entry: Entry, work: Work): Promise<void> {
    await this.removeBefore(entry.path, work);
    if (this.skip(entry)) return;
    const known = this.#base.take(entry.path);
    const isKept = known?.kind === entry.kind && (entry.kind === 'file' || entry.kind === 'directory');
    this.#leaveFor(entry.path);
    await this.#send({ kind: 'put', entry, isNew: !isKept });
    this.#enter(entry, isKept ? known.hashes : noBytes, true);
  }

  async removeBefore(path: string | undefined, work: Work): Promise<void> {
    for (let gone = this.#base.takeBefore(path); gone !== undefined; gone = this.#base.takeBefore(path)) {
      this.#leaveFor(gone.path);
      // Otherwise it has gone with its directory.
      if (this.#parents.at(-1)?.entry.path === parentOf(gone.path))
        await this.#send({ kind: 'remove', path: gone.path });
      if (work.isDue) await work.breathe();
    }
  }

  lacksDataOf(entry: Entry): boolean {
    return entry.size > 0 && !entry.hashes.equals(this.#hashes);
  }

  lacks(block: number, hash: Buffer): boolean {
    return !hash.equals(hashAt(this.#hashes, block));
  }

  async sendBlock(entry: Entry, block: number, data: Buffer): Promise<void> {
    if (!this.#isPut) await this.#send({ kind: 'put', entry, isNew: false });
    this.#isPut = true;
    await this.#target.send({ kind: 'block', block, data });
  }

  close(): void {
    this.#base.close();
  }

  #enter(entry: Entry, hashes: Buffer, isPut: boolean): void {
    if (entry.kind === 'directory') this.#parents.push({ entry, isPut });
    this.#hashes = hashes;
    this.#isPut = isPut;
  }

  #leaveFor(path: string): void {
    while (this.#parents.length > 1 && !isBelow(path, this.#parents.at(-1)?.entry.path ?? ''))
      this.#parents.pop();
  }

  /** C2. */
  async #send(change: Change): Promise<void> {
    for (const parent of this.#parents) {
      if (!parent.isPut) await this.#target.send({ kind: 'put', entry: parent.entry, isNew: false });
      parent.isPut = true;
    }
    await this.#target.send(change);
  }
}
