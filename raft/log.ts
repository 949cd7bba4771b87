// The core's view of the log: the terms of all entries after its base, the latest entries, and the cursors.
// Owns: the entries handed to the disk and to the state, and their confirmations. Does not own: persist
// operations and hard state (durability.ts), the decision to append (leadership.ts, follower.ts).
// L1. applied <= handed <= min(commit, durable): an entry is applied only when committed and locally durable
//     (R7).
// L2. durable <= lastIndex; a truncation lowers it in the same step.
// L3. A write that was in flight during a truncation proves nothing about entries at and above the
//     truncation.
// L4. A committed entry is never replaced.
// L5. An entry stays in memory until it is both durable and committed. After that it may have to be read from
//     disk, also for a lagging state.
// L6. base <= applied: entries are compacted only once the state contains them (R9). Entries at or below the
//     base are never requested.
// L7. From the step in which a snapshot replaces the log until the write that installs it is reported, no
//     entry is handed out, and only previously committed entries count as durable (R10).

import { assert } from '../src/lib/assert.ts';
import type { Configurations } from './configurations.ts';
import { entryBytes, EntryCache } from './entry-cache.ts';
import { type TermRun, TermRuns } from './term-runs.ts';
import { asIndex, type Entry, type LogBase, type LogIndex, type Snapshot, type Term } from './types.ts';

/**
 * Only a lagging follower needs applied entries, and it can be served from disk. Entries that stay in memory
 * longer are promoted to V8's old generation, which slows every write.
 */
export const appliedBytesMax = 64 * 1024;

export interface LogOptions {
  readonly base: Pick<LogBase, 'index' | 'time'>;
  readonly lastIndex: LogIndex;
  readonly termRuns: readonly TermRun[];
  /**
   * The latest entries, contiguous up to `lastIndex`; at least the last one, if there is one after `base`.
   */
  readonly tail: readonly Entry[];
  /** The applied index of the state; commit starts there. */
  readonly applied: LogIndex;
  readonly cacheBytesMax: number;
  /** The log keeps these in step with its entries. */
  readonly configurations: Configurations;
}

/** What goes to the disk in one operation. */
export interface Unwritten {
  readonly install: Snapshot | undefined;
  readonly truncateFrom: LogIndex | undefined;
  readonly entries: readonly Entry[];
}

export class Log {
  readonly configurations: Configurations;
  readonly #runs: TermRuns;
  readonly #cache: EntryCache;
  readonly #cacheBytesMax: number;
  #base: LogIndex;
  #lastTime: number;
  #durable: LogIndex;
  #commit: LogIndex;
  #applied: LogIndex;
  #handed: LogIndex;
  /** Bytes of the entries in memory that are not applied. */
  #unappliedBytes = 0;
  /** Entries up to here are on disk or in flight. */
  #written: LogIndex;
  /** The index that the write in flight will make durable, lowered by truncations (L3). */
  #proving: LogIndex | undefined;
  /** A truncation that no write has carried yet. */
  #truncateFrom: LogIndex | undefined;
  /** A snapshot that replaced the log, and that no write has carried yet. */
  #install: Snapshot | undefined;
  /** The last index of the snapshot that the write in flight installs. */
  #installing: LogIndex | undefined;

  constructor(options: LogOptions) {
    assert(options.applied <= options.lastIndex, 'the state never runs ahead of the log');
    assert(options.base.index <= options.applied, 'L6: the state holds what was cut off');
    const last = options.tail.at(-1) ?? options.base;
    assert(last.index === options.lastIndex, 'the restored entries end the log');
    this.configurations = options.configurations;
    this.configurations.onCommitted(options.applied);
    this.#runs = new TermRuns(options.termRuns);
    this.#cache = new EntryCache(options.tail, options.lastIndex);
    this.#cacheBytesMax = options.cacheBytesMax;
    this.#base = options.base.index;
    this.#lastTime = last.time;
    this.#durable = this.#written = options.lastIndex;
    this.#commit = this.#applied = this.#handed = options.applied;
    for (const entry of options.tail) {
      assert(this.termAt(entry.index) === entry.term, 'entries and term runs agree');
      if (entry.index > options.applied) this.#unappliedBytes += entryBytes(entry);
    }
    this.#evict();
  }

  /** Entries at and below this index are compacted. */
  get base(): LogIndex {
    return this.#base;
  }
  get lastIndex(): LogIndex {
    return asIndex(this.#cache.next - 1);
  }
  get lastTerm(): Term {
    return this.#runs.lastTerm;
  }
  /** The time stamped into the last entry (ms since 1970). */
  get lastTime(): number {
    return this.#lastTime;
  }
  get durable(): LogIndex {
    return this.#durable;
  }
  get commit(): LogIndex {
    return this.#commit;
  }
  get applied(): LogIndex {
    return this.#applied;
  }
  /** Entries that the state has not applied. */
  get unapplied(): number {
    return this.lastIndex - this.#applied;
  }
  get unappliedBytes(): number {
    return this.#unappliedBytes;
  }
  get hasUnwritten(): boolean {
    const isShort = this.#written < this.lastIndex || this.#truncateFrom !== undefined;
    return isShort || this.#install !== undefined;
  }

  /** The term at `index`; undefined above the last entry and below the base, 0 before the first entry of all. */
  termAt(index: LogIndex): Term | undefined {
    return index > this.lastIndex ? undefined : this.#runs.termAt(index);
  }

  /**
   * The highest index up to `index` with a term of at most `term`: where two logs can still match (§5.3).
   * Below the base if no retained entry qualifies.
   */
  highestWithTermAtMost(bound: { readonly index: LogIndex; readonly term: Term }): LogIndex {
    return this.#runs.highestWithTermAtMost({
      ...bound,
      index: asIndex(Math.min(bound.index, this.lastIndex)),
    });
  }

  append(entry: Entry): void {
    this.#cache.push(entry);
    this.#lastTime = entry.time;
    this.#runs.append(entry.index, entry.term);
    this.configurations.onAppended(entry);
    this.#unappliedBytes += entryBytes(entry);
  }

  /** Merges a leader's entries: keeps matching ones, and truncates from the first conflict (§5.3). */
  merge(entries: readonly Entry[]): void {
    let known = 0;
    for (const entry of entries) {
      if (this.termAt(entry.index) !== entry.term) break;
      known += 1;
    }
    for (const entry of known === 0 ? entries : entries.slice(known)) {
      if (entry.index <= this.lastIndex) this.#replaceFrom(entry);
      else this.append(entry);
    }
  }

  advanceCommit(index: LogIndex): void {
    assert(index <= this.lastIndex, 'what is committed stands in the log');
    if (index <= this.#commit) return;
    this.#commit = index;
    this.configurations.onCommitted(index);
  }

  /** Takes the changes for the next write. Never called before `onWritten` of the previous one. */
  takeUnwritten(): Unwritten {
    assert(this.#proving === undefined, 'one write is in flight');
    const entries = this.#range({ from: asIndex(this.#written + 1), to: this.lastIndex });
    const unwritten = { install: this.#install, truncateFrom: this.#truncateFrom, entries };
    this.#installing = this.#install?.index;
    this.#install = undefined;
    this.#truncateFrom = undefined;
    this.#written = this.#proving = this.lastIndex;
    return unwritten;
  }

  /** The write in flight is durable. */
  onWritten(): void {
    assert(this.#proving !== undefined, 'a write was in flight');
    assert(this.#proving <= this.lastIndex, 'L3: a write proves nothing that was cut off');
    if (this.#proving > this.#durable) this.#durable = this.#proving;
    this.#proving = undefined;
    if (this.#installing !== undefined) this.#applied = this.#handed = this.#installing; // L7
    this.#installing = undefined;
    this.#evict();
  }

  /** Drops entries at and below `base`, which the state contains durably (R9). */
  compact(base: LogIndex): void {
    if (base <= this.#base) return;
    assert(base <= Math.min(this.#applied, this.#durable), 'L6: what is cut off is applied and durable');
    this.#base = base;
    this.#runs.cutTo(base);
    this.#cache.evict({ upTo: base, bytesMax: -1 });
  }

  /** Replaces the whole log with `snapshot` (§5.1). */
  install(snapshot: Snapshot): void {
    const { index, term, time } = snapshot;
    assert(
      this.termAt(index) !== term,
      'a log that holds the last entry of a snapshot keeps the entries behind it',
    );
    assert(index > this.#commit, 'L4: committed entries stay');
    assert(this.#install === undefined && this.#installing === undefined, 'one snapshot is staged at a time');
    this.#durable = asIndex(Math.min(this.#durable, this.#commit));
    if (this.#proving !== undefined && this.#proving > this.#durable) this.#proving = this.#durable; // L3
    this.#install = snapshot;
    this.#truncateFrom = undefined;
    this.#base = this.#written = this.#commit = index;
    this.#lastTime = time;
    this.#unappliedBytes = 0;
    this.#runs.restart({ from: index, term });
    this.#cache.restart(asIndex(index + 1));
    this.configurations.onInstalled(snapshot.configuration);
  }

  /** The indexes to apply next, both included; undefined when there is none (R7). */
  applicable(applyingMax: number): { readonly from: LogIndex; readonly to: LogIndex } | undefined {
    if (this.#handed < this.#base) return undefined; // L7
    const to = Math.min(this.#commit, this.#durable, this.#applied + applyingMax);
    return to > this.#handed ? { from: asIndex(this.#handed + 1), to: asIndex(to) } : undefined;
  }

  /** Marks `entries` as handed to the state. */
  hand(entries: readonly Entry[]): void {
    for (const entry of entries) {
      assert(entry.index === this.#handed + 1, 'entries are applied in order, each once');
      assert(entry.term === this.termAt(entry.index), 'the log and its terms agree');
      this.#handed = entry.index;
    }
    assert(this.#handed <= Math.min(this.#commit, this.#durable), 'L1: applied is committed and durable');
  }

  advanceApplied(index: LogIndex): void {
    if (index <= this.#base) return; // refers to the state that a snapshot replaced
    assert(index >= this.#applied, 'the applied index never falls');
    assert(index <= this.#handed, 'only what was handed out is applied');
    for (let i = Math.max(this.#applied + 1, this.#cache.first); i <= index; i += 1) {
      const entry = this.#cache.get(asIndex(i));
      if (entry !== undefined) this.#unappliedBytes -= entryBytes(entry);
    }
    this.#applied = index;
    this.#evict();
  }

  /** Entries from `from` to `to`, both included, about `bytesMax` bytes, at least one; undefined when on disk only. */
  slice(range: {
    readonly from: LogIndex;
    readonly to: LogIndex;
    readonly bytesMax: number;
  }): readonly Entry[] | undefined {
    return this.#cache.slice(range);
  }

  /** The oldest index in memory; the next one when there is none. */
  get firstCached(): LogIndex {
    return this.#cache.first;
  }

  #range(range: { readonly from: LogIndex; readonly to: LogIndex }): readonly Entry[] {
    const entries = this.#cache.slice({ ...range, bytesMax: Number.POSITIVE_INFINITY });
    assert(entries !== undefined, 'L5: what is not durable is in memory');
    return entries;
  }

  #replaceFrom(entry: Entry): void {
    assert(entry.index > this.#commit, 'L4: committed entries stay');
    for (let i = Math.max(entry.index, this.#cache.first); i <= this.lastIndex; i += 1) {
      const dropped = this.#cache.get(asIndex(i));
      if (dropped !== undefined) this.#unappliedBytes -= entryBytes(dropped);
    }
    const before = asIndex(entry.index - 1);
    if (this.#written > before) {
      this.#written = before;
      this.#truncateFrom = asIndex(Math.min(this.#truncateFrom ?? entry.index, entry.index));
    }
    if (this.#durable > before) this.#durable = before;
    if (this.#proving !== undefined && this.#proving > before) this.#proving = before;
    this.#runs.truncate(entry.index);
    this.configurations.onTruncated(entry.index);
    this.#cache.replaceFrom(entry);
    this.#lastTime = entry.time;
    this.#runs.append(entry.index, entry.term);
    this.configurations.onAppended(entry);
    this.#unappliedBytes += entryBytes(entry);
  }

  /** Frees memory, but only of entries that are both durable and committed (L5). */
  #evict(): void {
    const upTo = asIndex(Math.min(this.#durable, this.#commit));
    for (const entry of this.#cache.evict({ upTo, bytesMax: this.#cacheBytesMax }))
      if (entry.index > this.#applied) this.#unappliedBytes -= entryBytes(entry);
    const bytesMax = this.#unappliedBytes + appliedBytesMax;
    if (this.#cache.bytes > bytesMax)
      this.#cache.evict({ upTo: asIndex(Math.min(upTo, this.#applied)), bytesMax });
  }
}
