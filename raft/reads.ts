// ReadIndex on a leader: each read waits until a quorum confirms a heartbeat round sent after it arrived
// (§6.4, R12).
// Owns: the waiting reads, their limit and their outcomes. Does not own: rounds, the commit index.
// G1. A read joins the first round started after it; its index is the commit index at the start of that
//     round.
// G2. At most `readsMax` reads wait; further ones are rejected.
// G3. Each read is confirmed or rejected exactly once.

import { assert } from '../src/lib/assert.ts';
import type { Shared } from './shared.ts';
import { asIndex, type LogIndex, type RequestId, type StoreId, type Term } from './types.ts';

/** The origin of a read: the local driver, or a follower on behalf of its driver. */
export type Reader =
  | { readonly kind: 'local'; readonly requestId: RequestId }
  | { readonly kind: 'follower'; readonly storeId: StoreId; readonly requestId: RequestId };

interface Batch {
  readonly round: number;
  readonly index: LogIndex;
  readonly readers: readonly Reader[];
}

type ReadResult =
  | { readonly kind: 'confirmed'; readonly index: LogIndex }
  | { readonly kind: 'refused'; readonly reason: 'NO_LEADER' | 'BUSY' };

export class Reads {
  readonly #shared: Shared;
  readonly #term: Term;
  #waiting: Reader[] = [];
  #batches: Batch[] = [];
  #count = 0;
  #awaited = asIndex(0);

  constructor(shared: Shared, term: Term) {
    this.#shared = shared;
    this.#term = term;
  }

  /** Waits for a round; refused at once when too many do (G2). */
  add(reader: Reader): void {
    if (this.#count >= this.#shared.config.readsMax) {
      return this.#respond(reader, { kind: 'refused', reason: 'BUSY' });
    }
    this.#count += 1;
    this.#waiting.push(reader);
  }

  /** The highest index that a follower was told to wait for. */
  get awaited(): LogIndex {
    return this.#awaited;
  }

  /** Reads are waiting, and no round for earlier reads is in flight. */
  get wantRound(): boolean {
    return this.#waiting.length > 0 && this.#batches.length === 0;
  }

  /** `round` starts, and all waiting reads join it (G1). */
  onRound(round: number, index: LogIndex): void {
    assert(round > (this.#batches.at(-1)?.round ?? 0), 'rounds rise');
    if (this.#waiting.length === 0) return;
    this.#batches.push({ round, index, readers: this.#waiting });
    this.#waiting = [];
  }

  /** A quorum has confirmed every round up to `round`. */
  confirm(round: number): void {
    const confirmed = this.#batches.filter((batch) => batch.round <= round);
    if (confirmed.length > 0) this.#batches = this.#batches.slice(confirmed.length);
    for (const { readers, index } of confirmed) {
      this.#count -= readers.length;
      for (const reader of readers) this.#respond(reader, { kind: 'confirmed', index });
    }
  }

  /** Rejects local reads when the leader steps down. A follower rejects its own when its leader changes. */
  end(): void {
    for (const reader of [...this.#batches.flatMap((batch) => batch.readers), ...this.#waiting]) {
      if (reader.kind === 'local') this.#respond(reader, { kind: 'refused', reason: 'NO_LEADER' });
    }
  }

  #respond(reader: Reader, response: ReadResult): void {
    const { self, outbox } = this.#shared;
    const { requestId } = reader;
    if (reader.kind === 'local') {
      outbox.replyToRead({ ...response, requestId });
    } else {
      const index = response.kind === 'confirmed' ? response.index : undefined;
      const to = reader.storeId;
      this.#awaited = index ?? this.#awaited;
      outbox.send({ kind: 'readResponse', from: self, to, term: this.#term, requestId, index });
    }
  }
}
