// Heartbeat rounds of one leader. Responses prove, after the fact, that it still led at a given time.
// Owns: round numbers, the time of each round, the last round that each follower confirmed. Does not own:
// sending heartbeats.
// H1. A response to round r proves that its sender followed this leader at some time after r was sent.
// H2. A round counts as sent at the last tick before it, so the proof never looks more recent than it is.

import { assert } from '../src/lib/assert.ts';
import type { Quorum } from './quorum.ts';
import type { StoreId } from './types.ts';

interface RoundResponse {
  round: number;
  sentMs: number;
}

export class Rounds {
  readonly #self: StoreId;
  readonly #quorum: Quorum;
  readonly #counts: (voter: StoreId) => boolean;
  #current = 0;
  /** First round and time of each stretch of rounds sent between two ticks, oldest first. */
  #stretches: { readonly firstRound: number; readonly sentMs: number }[] = [];
  readonly #responded = new Map<StoreId, RoundResponse>();

  /** `counts`: whether a voter's responses currently count. */
  constructor(options: {
    readonly self: StoreId;
    readonly quorum: Quorum;
    readonly counts: (voter: StoreId) => boolean;
  }) {
    this.#self = options.self;
    this.#quorum = options.quorum;
    this.#counts = options.counts;
  }

  /** The last round that was begun; 0 before the first. */
  get current(): number {
    return this.#current;
  }

  begin(now: number): number {
    this.#current += 1;
    if (this.#stretches.at(-1)?.sentMs !== now)
      this.#stretches.push({ firstRound: this.#current, sentMs: now });
    return this.#current;
  }

  /** Drops the send times of rounds before `beforeMs`, but always keeps the latest. */
  forget(beforeMs: number): void {
    const keep = this.#stretches.findIndex((stretch) => stretch.sentMs >= beforeMs);
    if (keep > 0) this.#stretches = this.#stretches.slice(keep);
  }

  onResponse(from: StoreId, round: number): void {
    assert(round <= this.#current, 'only a round that was sent is answered');
    if (round <= (this.#responded.get(from)?.round ?? 0)) return;
    const stretch = this.#stretches.findLast((candidate) => candidate.firstRound <= round);
    if (stretch === undefined) return; // too old to matter
    this.#responded.set(from, { round, sentMs: stretch.sentMs });
  }

  /** The latest round that a quorum has confirmed; the leader confirms its own immediately. */
  get quorumRound(): number {
    return this.#quorum.reached((voter) =>
      voter === this.#self ? this.#current : (this.#responseOf(voter)?.round ?? 0),
    );
  }

  /** Send time of the latest round that a quorum has confirmed (monotonic ms); `now` for a quorum of one. */
  quorumSentMs(now: number): number {
    return this.#quorum.reached((voter) =>
      voter === this.#self ? now : (this.#responseOf(voter)?.sentMs ?? Number.NEGATIVE_INFINITY),
    );
  }

  #responseOf(voter: StoreId): RoundResponse | undefined {
    return this.#counts(voter) ? this.#responded.get(voter) : undefined;
  }
}
