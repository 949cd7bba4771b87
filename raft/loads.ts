// Requests to read evicted entries from disk.
// Owns: one outstanding request per purpose. Does not own: the use of the entries.
// B1. At most one request per purpose is outstanding, across changes of role and term; the driver responds to
//     each once.
// B2. A response is used only if its entries, by index and term, are still in the log.
// B3. Committed and durable entries can be read, unless they were compacted after the request (R9).

import { assert, present } from '../src/lib/assert.ts';
import type { Log } from './log.ts';
import type { Outbox } from './outbox.ts';
import type { Entry, LoadPurpose, LogIndex } from './types.ts';

/** Store ids are hex digits, so none collides with `apply`. */
function keyOf(purpose: LoadPurpose): string {
  return purpose.kind === 'apply' ? 'apply' : purpose.storeId;
}

export class Loads {
  readonly #log: Log;
  readonly #outbox: Outbox;
  /** The first index asked for. */
  readonly #outstanding = new Map<string, LogIndex>();

  constructor(log: Log, outbox: Outbox) {
    this.#log = log;
    this.#outbox = outbox;
  }

  isOutstanding(purpose: LoadPurpose): boolean {
    return this.#outstanding.has(keyOf(purpose));
  }

  /** Requests entries in `[from, to)` unless a request is already outstanding (B1). */
  request(
    purpose: LoadPurpose,
    range: { readonly from: LogIndex; readonly to: LogIndex; readonly bytesMax: number },
  ): void {
    assert(range.from < range.to, 'a load asks for something');
    if (this.isOutstanding(purpose)) return;
    assert(range.from > this.#log.base, 'R9: what was cut off is not asked for');
    this.#outstanding.set(keyOf(purpose), range.from);
    this.#outbox.load({ purpose, ...range });
  }

  /** The prefix of the loaded entries that still matches the log (B2). */
  onLoaded(purpose: LoadPurpose, entries: readonly Entry[]): readonly Entry[] {
    const from = present(this.#outstanding.get(keyOf(purpose)), 'B1: an answer was awaited');
    this.#outstanding.delete(keyOf(purpose));
    let valid = 0;
    for (const entry of entries) {
      if (entry.index !== (entries[0]?.index ?? 0) + valid) break;
      if (this.#log.termAt(entry.index) !== entry.term) break;
      valid += 1;
    }
    const isLost = valid === 0 && from > this.#log.base;
    assert(purpose.kind === 'follower' || !isLost, 'B3: what is committed and durable can be read');
    return valid === entries.length ? entries : entries.slice(0, valid);
  }
}
