// One volume during a transfer to this holder.
//
// I1. Changes to a copy that is whole or damaged go to the journal. A first copy has nothing to lose, and takes them directly: it needs
//     no second space, and an interrupted one is the base of the next.
// I2. The holder derives its new index from its old one and the data that has arrived. Its digest must equal the owner's.

import * as fs from 'node:fs';
import { OrionError } from '../../../src/lib/errors.ts';
import { isEmpty } from '../directories.ts';
import { applyPass, claiming } from './applier.ts';
import { blockCountOf, hashBytes, Hasher } from './blocks.ts';
import { type Change, decodeChange, spaceOf } from './changes.ts';
import type { Channel, MessageOf, Offer } from './channel.ts';
import { type Entry, isBelow } from './entry.ts';
import { readFrames, writeFrames } from './frames.ts';
import { IndexReader, writeIndex } from './index-file.ts';
import type { Journal } from './journal.ts';
import { copierLimits } from './limits.ts';
import { inputOf, runPass } from './pass.ts';
import { type CopyRecord, filesOf, type Sealed } from './records.ts';
import { syncFileSystem } from './tools.ts';
import { Tree } from './tree.ts';
import type { Work } from './work.ts';

export interface Transfer {
  readonly directory: string;
  readonly channel: Channel;
  readonly journal: Journal;
  readonly work: Work;
}

export class Incoming {
  readonly offer: Offer;
  readonly whole: CopyRecord['whole'];
  /** The index of its data before this transfer. Undefined for a first copy. */
  before: Sealed | undefined;
  /** Of what it has with all passes so far. */
  digest: string;
  /** The passes in the journal, and the most space and inodes that applying them takes. */
  passes = 0;
  spaceBytes = 0;
  newFiles = 0;
  readonly #transfer: Transfer;
  readonly #data: string;
  readonly #isDamaged: boolean;
  #index: string;

  constructor(offer: Offer, { whole, isDamaged = false }: Partial<CopyRecord>, transfer: Transfer) {
    const { data, index } = filesOf(transfer.directory, offer.uid);
    this.offer = offer;
    this.whole = whole;
    this.before = whole && { file: index, key: whole.key, digest: whole.digest };
    this.#isDamaged = isDamaged;
    this.digest = whole?.digest ?? '';
    this.#transfer = transfer;
    this.#data = data;
    this.#index = index;
  }

  get hasNewIndex(): boolean {
    return this.#index === this.#transfer.journal.indexFile(this.offer.uid);
  }

  /** With all passes so far. */
  get after(): Sealed {
    return { file: this.#index, key: this.offer.key, digest: this.digest };
  }

  async sendBase(facts: Pick<MessageOf<'base'>, 'generation' | 'verified'>): Promise<void> {
    const { channel } = this.#transfer;
    if (this.whole?.key !== this.offer.key) await this.#indexFiles();
    if (this.#isDamaged) {
      this.before = { ...this.after, file: `${this.#index}.before` };
      fs.linkSync(this.#index, this.before.file);
    }
    await channel.send({ kind: 'base', digest: this.digest, ...facts });
    if (this.digest === this.offer.digest) return;
    for (const body of readFrames(this.#index)) await channel.sendData(body);
    await channel.send({ kind: 'end', digest: this.digest });
  }

  /** Writes a pass to the journal, or directly into a first copy (I1). */
  async receivePass(): Promise<void> {
    const { journal, work } = this.#transfer;
    journal.create();
    if (this.before === undefined)
      return applyPass(this.#data, work, (apply) => this.#receive(claiming(apply, work)));
    return writeFrames(journal.passFile(this.offer.uid, this.passes++), work, (add) =>
      this.#receive((change, body) => {
        this.spaceBytes += spaceOf(change);
        if (change.kind === 'put' && change.isNew) this.newFiles++;
        add(body);
      }),
    );
  }

  async #indexFiles(): Promise<void> {
    const { journal, work } = this.#transfer;
    // An interrupted transfer has left unwritten data, and a pass syncs only what it changes.
    if (this.whole === undefined && !isEmpty(this.#data)) await syncFileSystem(this.#data, work.signal);
    journal.create();
    this.#index = journal.indexFile(this.offer.uid);
    const outset = { timeMs: 0, mapped: new Set<bigint>() };
    const { digest } = await Tree.with(this.#data, (tree) => {
      const input = inputOf({ tree, excluded: new Set(), previous: undefined, outset, work });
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
  async #receive(store: (change: Change, body: Buffer) => Promise<void> | void): Promise<void> {
    const { channel, journal, work } = this.#transfer;
    const file = journal.indexFile(this.offer.uid);
    const base = new IndexReader(this.#index);
    let expected = '';
    const { digest } = await writeIndex(`${file}.next`, work, async (add) => {
      const merger = new Merger(base, new Hasher(this.offer.key), add, work);
      expected = await channel.receiveData(async (body) => {
        const change = decodeChange(body);
        await merger.merge(change);
        await store(change, body);
      });
      await merger.copyBefore(undefined);
    }).finally(() => base.close());
    if (digest !== expected)
      throw new OrionError('CONFLICT', `the changes of ${this.offer.name} do not add up`);
    fs.renameSync(`${file}.next`, file);
    [this.#index, this.digest] = [file, digest];
  }
}

/** Applies changes to an index. */
class Merger {
  readonly #base: IndexReader;
  readonly #hasher: Hasher;
  readonly #add: (entry: Entry) => void;
  readonly #work: Work;
  /** The last `put`, which blocks may follow. */
  #open: Entry | undefined;
  #lastPath: string | undefined;

  constructor(base: IndexReader, hasher: Hasher, add: (entry: Entry) => void, work: Work) {
    this.#base = base;
    this.#hasher = hasher;
    this.#add = add;
    this.#work = work;
  }

  async merge(change: Change): Promise<void> {
    if (change.kind === 'block') {
      const { blockBytes } = copierLimits;
      const length = Math.min(blockBytes, (this.#open?.size ?? 0) - change.block * blockBytes);
      if (this.#open === undefined || length <= 0 || ![0, length].includes(change.data.length))
        throw new OrionError('MALFORMED', 'a block does not fit its file');
      this.#hasher.hash(change.data).copy(this.#open.hashes, change.block * hashBytes);
      return;
    }
    const path = change.kind === 'put' ? change.entry.path : change.path;
    if (this.#lastPath !== undefined && this.#lastPath >= path)
      throw new OrionError('MALFORMED', 'changes are out of order');
    this.#lastPath = path;
    await this.copyBefore(path);
    const known = this.#base.take(path);
    const isKept = change.kind === 'put' && !change.isNew;
    if (!isKept) await this.#dropBelow(path);
    if (change.kind === 'remove') return;
    const hashes = Buffer.alloc(blockCountOf(change.entry.size) * hashBytes);
    if (isKept) known?.hashes.copy(hashes);
    this.#open = { ...change.entry, hashes };
  }

  async copyBefore(path: string | undefined): Promise<void> {
    if (this.#open !== undefined) this.#add(this.#open);
    this.#open = undefined;
    for (let entry = this.#base.takeBefore(path); entry !== undefined; entry = this.#base.takeBefore(path)) {
      this.#add(entry);
      if (this.#work.isDue) await this.#work.yield();
    }
  }

  async #dropBelow(path: string): Promise<void> {
    while (isBelow(this.#base.peek()?.path ?? '', path)) {
      this.#base.takeBefore(undefined);
      if (this.#work.isDue) await this.#work.yield();
    }
  }
}
