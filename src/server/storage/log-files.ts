// The files of an open log and the operations on them: append, compact, reset.
// Owns: the order of writes, which is crash-safe at every point. Does not own: recovery and repair at start,
// the port.
// F1. A batch enters the index only after its sync, so everything in the index is durable.
// F2. Compaction makes the new base durable first, and only then removes whole segments.
// F3. A reset makes a base durable that starts a new chain, which no older batch can continue. The old
//     segments are removed once a batch follows the base; until then the base's hard state counts. After a
//     loss they are set aside instead, replacing those of the previous loss, so that operators can inspect
//     them.

import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { asIndex, type Entry, type HardState, type LogBase, type LogIndex } from '../../../raft/types.ts';
import { assert, present } from '../../lib/assert.ts';
import type { BaseFile, ChainStart } from './base-file.ts';
import type { Disk } from './disk.ts';
import type { EntryIndex } from './entry-index.ts';
import { EntryReader } from './entry-reader.ts';
import { onDisk } from './faults.ts';
import type { SegmentWriter } from './segment-writer.ts';
import { isReplaced, type PlacedBatch, replacedOf, type Segment } from './segment.ts';
import type { Segments } from './segments.ts';

export interface LogChange {
  readonly hardState: HardState;
  readonly truncateFrom: LogIndex | undefined;
  readonly entries: readonly Entry[];
}

export interface LogFilesOptions {
  readonly disk: Disk;
  /** Of the segments and the base. */
  readonly directory: string;
  readonly baseFile: BaseFile;
  readonly segments: Segments;
  readonly index: EntryIndex;
  readonly writer: SegmentWriter;
  /** Where the batches begin now. */
  readonly start: ChainStart;
  readonly hardState: HardState;
}

export class LogFiles {
  readonly index: EntryIndex;
  readonly reader: EntryReader;
  readonly writer: SegmentWriter;
  readonly segments: Segments;
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #baseFile: BaseFile;
  #start: ChainStart;
  #hardState: HardState;
  /** Serialises changes of the base. */
  #changes: Promise<unknown> = Promise.resolve();

  constructor(options: LogFilesOptions) {
    this.#disk = options.disk;
    this.#directory = options.directory;
    this.#baseFile = options.baseFile;
    this.segments = options.segments;
    this.index = options.index;
    this.reader = new EntryReader(options.disk, options.index);
    this.writer = options.writer;
    this.#start = options.start;
    this.#hardState = options.hardState;
  }

  get hardState(): HardState {
    return this.#hardState;
  }

  /** One batch; durable when it resolves. Throws `DISK_FAILED`. */
  async append(change: LogChange): Promise<PlacedBatch> {
    const batch = await this.writer.write(change);
    this.segments.add(batch, this.index.lastIndex);
    this.index.add(batch); // F1
    this.#hardState = change.hardState;
    return batch;
  }

  /**
   * Drops all entries and restarts the log after `base` with `change`. Durable when it resolves (F3). Throws
   * `DISK_FAILED`.
   */
  beginAgain(base: LogBase, change: LogChange, { isLoss }: { readonly isLoss: boolean }): Promise<void> {
    return this.#exclusively(async () => {
      const { index, term } = base;
      const { sequence, number } = this.writer.next;
      const previous = crc32(`${this.#start.previous} ${number} ${index} ${term}`);
      const start = { sequence, number, previous };
      await this.#writeBase({ base, hardState: change.hardState, start });
      this.index.restart(base);
      await this.writer.beginAgain(previous);
      await this.append(change);
      const before = this.segments.dropBefore(sequence);
      await (isLoss ? this.#setAside(before) : this.remove(before));
    });
  }

  /**
   * Removes entries up to `upTo`, or fewer; done when it resolves (F2). Throws `DISK_FAILED` or
   * `LOG_CORRUPT`.
   */
  compact(upTo: LogIndex): Promise<void> {
    return this.#exclusively(async () => {
      const part = this.segments.beginning(upTo);
      if (part === undefined || this.segments.isFirst(part)) return;
      const base = await this.#baseAt(present(part.base, 'the log can begin there'));
      const { sequence } = part.segment;
      const start = { sequence, number: part.number, previous: part.previous };
      await this.#writeBase({ base, hardState: this.#hardState, start });
      this.index.cutTo(base);
      await this.remove(this.segments.dropBefore(sequence));
    });
  }

  /**
   * Removes exactly the entries up to `upTo`. Later ones first move to a new segment, in one batch, so that a crash loses
   * none of them.
   */
  async cutAt(upTo: LogIndex): Promise<void> {
    const [from, to] = [asIndex(upTo + 1), asIndex(this.index.lastIndex + 1)];
    const entries = from < to ? await this.reader.read({ from, to, bytesMax: Infinity }) : [];
    assert(entries.length === to - from, 'every later entry moves');
    await this.writer.close();
    await this.append({ hardState: this.#hardState, truncateFrom: entries[0]?.index, entries });
    await this.compact(upTo);
  }

  /** Writes the base again, if there is one. */
  async rewriteBase(): Promise<void> {
    if (this.#baseFile.record !== undefined) await this.#rewriteBase();
  }

  /** Stores genesis in the base, so that it outlives its entry. */
  async keepGenesis(): Promise<void> {
    const kept = this.#baseFile.record?.genesis?.clusterId;
    if (this.index.genesis?.clusterId !== kept) await this.#rewriteBase();
  }

  /** Deletes segments that are no longer part of the log. */
  async remove(segments: readonly Segment[]): Promise<void> {
    if (segments.length === 0) return;
    await onDisk(`removing ${segments[0]?.path ?? ''}`, async () => {
      for (const { path } of segments) await this.#disk.unlink(path);
      await this.#disk.syncDirectory(this.#directory);
    });
  }

  /** Waits for changes in progress. Their failures are reported to their callers. */
  async close(): Promise<void> {
    await this.#changes;
    await this.writer.close();
  }

  async #setAside(segments: readonly Segment[]): Promise<void> {
    if (segments.length === 0) return;
    await onDisk(`setting ${segments[0]?.path ?? ''} aside`, async () => {
      const names = await this.#disk.list(this.#directory);
      for (const name of names.filter(isReplaced)) await this.#disk.unlink(join(this.#directory, name));
      for (const segment of segments) await this.#disk.rename(segment.path, replacedOf(segment));
      await this.#disk.syncDirectory(this.#directory);
    });
  }

  #rewriteBase(): Promise<void> {
    const { base } = this.index;
    return this.#exclusively(() => this.#writeBase({ base, hardState: this.#hardState, start: this.#start }));
  }

  async #baseAt(index: LogIndex): Promise<LogBase> {
    if (index === this.index.base.index) return this.index.base;
    const [entry] = await this.reader.read({ from: index, to: asIndex(index + 1), bytesMax: 0 });
    assert(entry !== undefined, 'what is about to be cut off is there');
    const configuration = this.index.configurationAt(index);
    return { index, term: entry.term, time: entry.time, configuration };
  }

  async #writeBase(change: {
    readonly base: LogBase;
    readonly hardState: HardState;
    readonly start: ChainStart;
  }): Promise<void> {
    await this.#baseFile.write({ ...change, genesis: this.index.genesis });
    this.#start = change.start;
  }

  #exclusively(change: () => Promise<void>): Promise<void> {
    const done = this.#changes.then(change);
    this.#changes = done.catch(() => undefined);
    return done;
  }
}
