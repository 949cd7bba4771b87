// In-memory cache of the latest log entries.
// Owns: the entries and their size. Does not own: which of them may be evicted (log.ts).
// C1. The cache is contiguous up to the last log entry: position i has index first + i. It may be empty.
// C2. A command's data never shares its buffer: a small view would retain the whole message or file.

import { assert, present, unreachable } from '../src/lib/assert.ts';
import { asIndex, type Entry, type LogIndex } from './types.ts';

/** Overhead per entry in memory and on the wire; it also makes empty entries count against limits. */
const entryOverheadBytes = 32;

/** The size of an entry for all limits. That of a configuration is an overestimate. */
export function entryBytes({ payload }: Entry): number {
  switch (payload.kind) {
    case 'command':
      return entryOverheadBytes + payload.data.byteLength;
    case 'configuration':
      return entryOverheadBytes + JSON.stringify(payload).length;
    case 'noop':
    case 'genesis':
      return entryOverheadBytes;
    default:
      return unreachable(payload);
  }
}

export class EntryCache {
  #entries: Entry[] = [];
  /** Entries before this position are evicted. They are removed in bulk, to amortise the cost. */
  #head = 0;
  #bytes = 0;
  #next: LogIndex;

  /** `last`: the index of the log's last entry, with which `tail` ends. */
  constructor(tail: readonly Entry[], last: LogIndex) {
    this.#next = asIndex(last + 1 - tail.length);
    for (const entry of tail) this.push(entry);
  }

  /** The oldest index in memory; `next` when there is none. */
  get first(): LogIndex {
    return asIndex(this.#next - (this.#entries.length - this.#head));
  }

  /** The index of the entry to be pushed next. */
  get next(): LogIndex {
    return this.#next;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The entry at `index`; undefined if it was evicted. */
  get(index: LogIndex): Entry | undefined {
    const position = this.#head + index - this.first;
    return position < this.#head ? undefined : this.#entries[position];
  }

  push(entry: Entry): void {
    assert(entry.index === this.#next, 'C1: an append leaves no gap');
    this.#next = asIndex(entry.index + 1);
    this.#entries.push(withOwnData(entry));
    this.#bytes += entryBytes(entry);
  }

  /** Replaces all entries at and above the index of `entry` with it. */
  replaceFrom(entry: Entry): void {
    const kept = entry.index - this.first;
    if (kept <= 0) {
      this.restart(entry.index);
    } else {
      for (const dropped of this.#entries.splice(this.#head + kept)) this.#bytes -= entryBytes(dropped);
      this.#next = entry.index;
    }
    this.push(entry);
  }

  /** Clears the cache; the next entry pushed has index `next`. */
  restart(next: LogIndex): void {
    this.#entries = [];
    this.#head = 0;
    this.#bytes = 0;
    this.#next = next;
  }

  /** Evicts entries up to `upTo`, oldest first, while the cache exceeds `bytesMax`. Returns them. */
  evict(range: { readonly upTo: LogIndex; readonly bytesMax: number }): readonly Entry[] {
    const head = this.#head;
    while (this.#bytes > range.bytesMax && this.first <= range.upTo) {
      this.#bytes -= entryBytes(present(this.#entries[this.#head], 'what takes bytes is there'));
      this.#head += 1;
    }
    const evicted = this.#entries.slice(head, this.#head);
    if (this.#head > 64 && this.#head * 2 > this.#entries.length) {
      this.#entries = this.#entries.slice(this.#head);
      this.#head = 0;
    }
    return evicted;
  }

  /** Entries in `[from, to]`, as many as fit `bytesMax` but at least one. Undefined if `from` was evicted. */
  slice(range: {
    readonly from: LogIndex;
    readonly to: LogIndex;
    readonly bytesMax: number;
  }): readonly Entry[] | undefined {
    if (range.from < this.first) return undefined;
    assert(range.to < this.#next, 'a slice ends within the log');
    const start = this.#head + range.from - this.first;
    const stop = start + range.to - range.from + 1;
    let end = start;
    let bytes = 0;
    while (end < stop) {
      bytes += entryBytes(present(this.#entries[end], 'C1: entries are contiguous'));
      if (bytes > range.bytesMax && end > start) break;
      end += 1;
    }
    return this.#entries.slice(start, end);
  }
}

/** Copies data that shares its buffer: a small view would retain the whole message or file (C2). */
function withOwnData(entry: Entry): Entry {
  const { index, term, time, payload } = entry;
  if (payload.kind !== 'command' || payload.data.buffer.byteLength === payload.data.byteLength) return entry;
  return { index, term, time, payload: { kind: 'command', data: new Uint8Array(payload.data) } };
}
