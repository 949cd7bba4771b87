// The holder's state for one volume during a transfer. receiver.ts calls `prepare` to get the index that the
// owner must compare with, and `receivePass` for each pass. It then commits the journal that these have
// filled.
//
// I1. Changes to a copy that is whole or damaged go to the journal. A first copy has nothing to lose, and
//     takes them directly: it needs no second space, and an interrupted one is the base of the next.
// I2. The holder derives its new index from its old one and the data that has arrived. Its digest must equal
//     the owner's.

import * as fs from 'node:fs';
import { OrionError } from '../../../src/lib/errors.ts';
import { link, rename, syncFileSystem } from '../../file-systems/operations.ts';
import { isEmpty } from '../directories.ts';
import { applyPass, withSpaceCheck } from './applier.ts';
import type { Backlog } from './backlog.ts';
import { type Change, encodeChange, diskBytesFor } from './changes.ts';
import type { Offer } from './channel.ts';
import { writeFrames } from './frames.ts';
import { writeIndex } from './index-file.ts';
import type { Journal } from './journal.ts';
import { Merger } from './merger.ts';
import { passInputFrom, runPass } from './pass.ts';
import { PathFilter } from './path-filter.ts';
import { type CopyRecord, copyPaths, type KeyedIndex } from './records.ts';
import { stashPath } from './stored-pass.ts';
import { Tree } from './tree.ts';
import type { Work } from './work.ts';

export interface Transfer {
  readonly directory: string;
  readonly journal: Journal;
  readonly work: Work;
}

/** Passes on the changes of a pass, and returns the digest that they must lead to. */
type Feed = (take: (change: Change) => Promise<void>) => Promise<string>;

export class Incoming {
  readonly offer: Offer;
  readonly whole: CopyRecord['whole'];
  /** The index of its data before this transfer. Undefined for a first copy. */
  before: KeyedIndex | undefined;
  /** Of what it has with all passes so far. */
  digest: string;
  /** The passes in the journal, and the most space and inodes that applying them takes. */
  passes = 0;
  spaceBytes = 0;
  newFiles = 0;
  /** No changed entry has extended attributes (see `ApplyOptions`). */
  isPlain = true;
  /** The paths of the copy whose files are written to or moved. */
  readonly touched: PathFilter;
  readonly backlog: Backlog | undefined;
  /** Its passes start from the files, and replace the backlog (B2 of backlog.ts). */
  readonly isReplacing: boolean;
  readonly #transfer: Transfer;
  readonly #data: string;
  readonly #isDamaged: boolean;
  #index: string;

  constructor(
    offer: Offer,
    { whole, reused, isDamaged = false }: Partial<CopyRecord>,
    transfer: Transfer,
    backlog?: Backlog,
  ) {
    const { data, index } = copyPaths(transfer.directory, offer.uid);
    this.offer = offer;
    this.whole = whole;
    const known = whole ?? reused;
    this.before = known && { file: index, key: known.key, digest: known.digest };
    this.backlog = backlog;
    this.isReplacing = backlog?.isOvergrown === true;
    this.touched = backlog?.touched ?? new PathFilter();
    this.#isDamaged = isDamaged;
    this.digest = known?.digest ?? '';
    this.#transfer = transfer;
    this.#data = data;
    this.#index = index;
  }

  get hasNewIndex(): boolean {
    return this.#index === this.#transfer.journal.indexFile(this.offer.uid);
  }

  /** With all passes so far. */
  get after(): KeyedIndex {
    return { file: this.#index, key: this.offer.key, digest: this.digest };
  }

  /** Afterwards, {@link after} is the base of the first pass. */
  async prepare(): Promise<void> {
    if (this.before?.key !== this.offer.key) await this.#indexFiles();
    else if (this.isReplacing && this.backlog !== undefined) {
      const { journal } = this.#transfer;
      journal.create(this.offer.uid);
      [this.#index, this.digest] = [journal.indexFile(this.offer.uid), this.backlog.base.digest];
      link(this.backlog.base.file, this.#index);
    }
    if (this.#isDamaged) {
      this.before = { ...this.after, file: `${this.#index}.before` };
      link(this.#index, this.before.file);
    }
  }

  /** Writes a pass to the journal, or directly into a first copy (I1). */
  async receivePass(feed: Feed): Promise<void> {
    const { directory, journal, work } = this.#transfer;
    work.writeTo(directory);
    journal.create(this.offer.uid);
    if (this.before === undefined) {
      return applyPass(this.#data, work, (apply) =>
        this.#receive(feed, (change) => {
          if ('from' in change) throw new OrionError('MALFORMED', 'a first copy takes no moves');
          return withSpaceCheck(apply, work)(change);
        }),
      );
    }
    const file = journal.passFile(this.offer.uid, this.passes++);
    let moves = 0;
    return writeFrames(file, work, (add) =>
      this.#receive(feed, (change) => {
        add(...encodeChange(change));
        this.spaceBytes += diskBytesFor(change);
        if (change.kind !== 'put') return;
        const { entry, isNew, from } = change;
        if (isNew && from === undefined) this.newFiles++;
        else this.touched.add(from ?? entry.path);
        if (from !== undefined && moves++ === 0) fs.mkdirSync(stashPath(file), 0o700);
      }),
    );
  }

  async #indexFiles(): Promise<void> {
    const { directory, journal, work } = this.#transfer;
    work.writeTo(directory);
    // An interrupted transfer has left unwritten data, and a pass syncs only what it changes.
    if (this.whole === undefined && !isEmpty(this.#data)) await syncFileSystem(this.#data, work.signal);
    journal.create(this.offer.uid);
    this.#index = journal.indexFile(this.offer.uid);
    const scanStart = { timeMs: 0, mapped: new Set<bigint>() };
    const { digest } = await Tree.with(this.#data, (tree) => {
      const input = passInputFrom({ tree, excluded: new Set(), previous: undefined, scanStart, work });
      return runPass(input, {
        key: this.offer.key,
        targets: [],
        file: this.#index,
        work,
        allowsUnreadable: true,
      });
    });
    this.digest = digest;
  }

  /** Derives the new index from the arriving changes. Its digest must equal the owner's (I2). */
  async #receive(feed: Feed, store: (change: Change) => Promise<void> | void): Promise<void> {
    const { journal, work } = this.#transfer;
    const file = journal.indexFile(this.offer.uid);
    const isOnDisk = this.passes === 1 && this.backlog === undefined;
    const trims = this.whole !== undefined;
    let expected = '';
    const { digest } = await Tree.with(this.#data, (tree) =>
      writeIndex(`${file}.next`, work, async (add) => {
        const merger = new Merger({
          base: this.#index,
          key: this.offer.key,
          add,
          tree: isOnDisk ? tree : undefined,
          work,
        });
        try {
          expected = await feed(async (change) => {
            await merger.merge(change);
            await store(trims ? merger.trim(change) : change);
          });
          await merger.copyBefore(undefined);
          this.spaceBytes += merger.copiedBytes;
          this.isPlain &&= merger.isPlain;
        } finally {
          merger.close();
        }
      }),
    );
    if (digest !== expected)
      throw new OrionError('CONFLICT', `the changes of ${this.offer.name} do not add up`);
    rename(`${file}.next`, file);
    [this.#index, this.digest] = [file, digest];
  }
}
