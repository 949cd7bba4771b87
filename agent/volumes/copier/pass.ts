// One pass over a tree. It writes the tree's index, and sends each target the changes from the index that the target has.
//
// P1. Each block is read once, for its hash and for all targets. So afterwards every target has exactly the new index, even if the
//     files changed meanwhile. Whether that is a state of the tree at one moment is for capture.ts to decide.
// P2. An unchanged file is read only for a target that lacks it. A block that then differs from the index is rotten, and overwrites no
//     intact one: the index keeps its hash, and the targets that lack it fail. It is sent only if no holder can have the intact one.

import * as fs from 'node:fs';
import { OrionError } from '../../../src/lib/errors.ts';
import { blockCountOf, hashAt, hashBytes, Hasher, unreadableHash, zeroHash } from './blocks.ts';
import { type Change, isCopyable } from './changes.ts';
import { type Entry, hasSameMetadata, isBelow, isUnread, noBytes, parentOf, shown } from './entry.ts';
import { IndexReader, type Summary, writeIndex } from './index-file.ts';
import { type Scan, scanEntries } from './scan.ts';
import { isUntouched } from './scrub.ts';
import type { Work } from './work.ts';

export interface Target {
  /** The file of the index that it has. Absent: it has nothing. */
  readonly base: string | undefined;
  /** The data of a block is valid until this resolves. */
  send(change: Change): Promise<void> | void;
  /** P2. It will not get the new index. */
  readonly refuse?: ((entry: Entry) => void) | undefined;
}

/** Decides whether a rotten block is sent, and is notified of it (P2). */
export interface RotPolicy {
  /** Whether the targets are all the holders that the volume has. */
  hasAllHolders(): boolean;
  /** `entry` has the hashes of the intact file. `isAccepted`: the rotten block was sent. */
  onRot(entry: Entry, isAccepted: boolean): void;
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
  readonly rot?: RotPolicy | undefined;
  /** For the index of a copy, whose unreadable blocks the owner then sends. Otherwise they fail the pass. */
  readonly allowsUnreadable?: boolean;
}

export const inputOf = (scan: Scan): PassInput => ({
  batches: scanEntries(scan),
  open: (entry) => scan.tree.openFile(entry),
});

export async function runPass(input: PassInput, options: PassOptions): Promise<Summary> {
  const { key, targets, file, work } = options;
  const hasher = new Hasher(key);
  const differs = targets.map((target) => new Differ(target));
  try {
    return await writeIndex(file, work, async (add) => {
      for await (const batch of input.batches) {
        for (const entry of batch) {
          for (const differ of differs) if (!differ.skip(entry)) await differ.begin(entry, work);
          if (isUnread(entry) || differs.some((differ) => differ.lacksDataOf(entry)))
            entry.hashes = await readFile(entry, input, hasher, differs, options);
          add(entry);
          if (work.isDue) await work.yield();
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
  { work, rot, allowsUnreadable = false }: PassOptions,
): Promise<Buffer> {
  if (!isCopyable(entry.size))
    throw new OrionError('TOO_LARGE', `${shown(entry.path)} is larger than 1 TiB; exclude it`);
  const hashes = Buffer.allocUnsafe(blockCountOf(entry.size) * hashBytes);
  const file = input.open(entry);
  try {
    for (const { block, data, hash: found } of hasher.read(file, entry.size)) {
      const known = isUnread(entry) ? found : hashAt(entry.hashes, block);
      const isRotten = rot !== undefined && !found.equals(known) && isUntouched(file, entry);
      if (found === unreadableHash && !isRotten && !allowsUnreadable)
        throw Object.assign(new Error(`the disk cannot read ${shown(entry.path)}`), {
          code: 'EIO',
          syscall: 'read',
        });
      const isWithheld =
        isRotten && !(rot.hasAllHolders() && differs.every((one) => one.lacks(block, known)));
      if (isRotten) rot.onRot({ ...entry }, !isWithheld);
      const hash = isWithheld ? known : isRotten ? hasher.hash(data) : found;
      hash.copy(hashes, block * hashBytes);
      for (const differ of differs) {
        if (!differ.lacks(block, hash)) continue;
        if (isWithheld) differ.refuse(entry);
        else await differ.sendBlock(entry, block, hash === zeroHash ? noBytes : data);
      }
      work.countRead(data.length);
      if (work.isDue) await work.yield();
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
      if (work.isDue) await work.yield();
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

  refuse(entry: Entry): void {
    this.#target.refuse?.(entry);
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

  /** Sends a change after a `put` of all its parent directories (C2 of changes.ts). */
  async #send(change: Change): Promise<void> {
    for (const parent of this.#parents) {
      if (!parent.isPut) await this.#target.send({ kind: 'put', entry: parent.entry, isNew: false });
      parent.isPut = true;
    }
    await this.#target.send(change);
  }
}
