// Reads on a follower: it requests a read index from the leader, once for all reads that arrived together.
// Owns: the reads that wait for the leader's response. Does not own: waiting until the state has applied that
// index.
// F1. A request id is never reused, not even after a restart: a delayed response must not confirm a read that
//     started after it (etcd #20418).
// F2. Each read gets exactly one outcome; it is rejected after `electionMaxMs` without a response.
// F3. At most `readsMax` reads wait.

import type { Prng } from '../src/lib/prng.ts';
import type { ApplyPace } from './apply-pace.ts';
import type { Shared } from './shared.ts';
import { asRequestId, type LogIndex, type RequestId, type StoreId } from './types.ts';

/** Request ids per run. With 2^32 starting points, ids remain safe integers. */
const requestsOfRun = 2 ** 20;

interface Asked {
  readonly reads: readonly RequestId[];
  readonly askedMs: number;
}

export class ForwardedReads {
  readonly #shared: Shared;
  readonly #pace: Pick<ApplyPace, 'onNeeded'>;
  readonly #firstRequest: number;
  #requests = 0;
  #waiting: RequestId[] = [];
  readonly #asked = new Map<RequestId, Asked>();
  #count = 0;

  constructor(shared: Shared, prng: Prng, pace: Pick<ApplyPace, 'onNeeded'>) {
    this.#pace = pace;
    this.#shared = shared;
    this.#firstRequest = prng.next() * requestsOfRun;
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  /** Returns false, and adds nothing, if the queue is full (F3). */
  tryAdd(requestId: RequestId): boolean {
    if (this.#count >= this.#shared.config.readsMax) return false;
    this.#count += 1;
    this.#waiting.push(requestId);
    return true;
  }

  /** Sends one request to `leader` for all waiting reads. */
  flush(leader: StoreId): void {
    if (!this.hasWaiting) return;
    const requestId = asRequestId(this.#firstRequest + this.#requests);
    this.#requests += 1;
    const { self, durability, timer, outbox } = this.#shared;
    this.#asked.set(requestId, { reads: this.#waiting, askedMs: timer.now });
    this.#waiting = [];
    const { term } = durability.hardState;
    outbox.send({ kind: 'readRequest', from: self, to: leader, term, requestId });
  }

  /** The leader's response; `undefined` is a rejection. */
  onResponse(requestId: RequestId, index: LogIndex | undefined): void {
    const asked = this.#asked.get(requestId);
    if (asked === undefined) return;
    this.#asked.delete(requestId);
    this.#count -= asked.reads.length;
    if (index === undefined) return this.#refuse(asked.reads);
    this.#pace.onNeeded(index);
    for (const read of asked.reads)
      this.#shared.outbox.replyToRead({ kind: 'confirmed', requestId: read, index });
  }

  /** Rejects reads that timed out (F2). */
  expire(now: number): void {
    for (const [requestId, asked] of this.#asked) {
      if (now - asked.askedMs < this.#shared.config.electionMaxMs) break; // oldest first
      this.onResponse(requestId, undefined);
    }
  }

  /** The peer that was asked is no longer the leader. */
  refuseAll(): void {
    for (const requestId of this.#asked.keys()) this.onResponse(requestId, undefined);
    this.#count -= this.#waiting.length;
    this.#refuse(this.#waiting);
    this.#waiting = [];
  }

  #refuse(reads: readonly RequestId[]): void {
    for (const requestId of reads)
      this.#shared.outbox.replyToRead({ kind: 'refused', requestId, reason: 'NO_LEADER' });
  }
}
