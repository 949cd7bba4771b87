// The table of pending requests, shared by proposals, member changes, leadership transfers and requests to
// other peers.
// Owns: the number and the deadline of each request. Does not own: its content.
// P1. At most `max` requests are pending; the next is refused, never queued.
// P2. Each request settles exactly once: with its outcome, or with `late` on a timeout or when its outcome
//     cannot be known.
//
// Each request has its own timer: a shared timer saves no CPU time.

import type { Clock } from '../../lib/clock.ts';

/** The position of a request's entry in the log. */
export interface Place {
  readonly index: number;
  readonly term: number;
}

interface Pending<Outcome> {
  readonly settle: (outcome: Outcome) => void;
  readonly cancelTimer: () => void;
  place: Place | undefined;
}

export interface PendingRequestsOptions<Id extends number, Outcome> {
  readonly clock: Clock;
  readonly max: number;
  /** The outcome of a request beyond `max` (P1). */
  readonly full: Outcome;
  /** The outcome of a request that timed out, or whose result cannot be known (P2). */
  readonly late: Outcome;
  /** Ids start above this one. Default 0. */
  readonly lastId?: number;
  /** Called before the promise of the request resolves. */
  readonly onSettled?: (id: Id, place: Place | undefined) => void;
}

export class PendingRequests<Id extends number, Outcome> {
  readonly #options: PendingRequestsOptions<Id, Outcome>;
  readonly #pending = new Map<Id, Pending<Outcome>>();
  #lastId: number;

  constructor(options: PendingRequestsOptions<Id, Outcome>) {
    this.#options = options;
    this.#lastId = options.lastId ?? 0;
  }

  get size(): number {
    return this.#pending.size;
  }

  /** `submit` sends the request with its number, or returns the outcome of a request that it cannot send. */
  ask(submit: (id: Id) => Outcome | undefined, withinMs: number): Promise<Outcome> {
    const { clock, max, full, late } = this.#options;
    if (this.#pending.size >= max) return Promise.resolve(full);
    this.#lastId += 1;
    const id = this.#lastId as Id;
    return new Promise((settle) => {
      const refusal = submit(id);
      if (refusal !== undefined) return settle(refusal);
      const cancelTimer = clock.after(withinMs, () => this.settle(id, late));
      this.#pending.set(id, { settle, cancelTimer, place: undefined });
    });
  }

  has(id: Id): boolean {
    return this.#pending.has(id);
  }

  placeOf(id: Id): Place | undefined {
    return this.#pending.get(id)?.place;
  }

  /** The leader appended its entry to the log. */
  setPlace(id: Id, place: Place): void {
    const pending = this.#pending.get(id);
    if (pending !== undefined) pending.place = place;
  }

  /** The requests whose entries are at or below `index`. */
  upTo(index: number): readonly (readonly [id: Id, place: Place])[] {
    return [...this.#pending].flatMap(([id, { place }]) =>
      place === undefined || place.index > index ? [] : [[id, place] as const],
    );
  }

  settle(id: Id, outcome: Outcome): void {
    const pending = this.#pending.get(id);
    if (pending === undefined) return;
    this.#pending.delete(id);
    pending.cancelTimer();
    this.#options.onSettled?.(id, pending.place);
    pending.settle(outcome);
  }

  /** Settles all pending requests with `late`: their outcome can no longer be known. */
  abandon(): void {
    for (const id of this.#pending.keys()) this.settle(id, this.#options.late);
  }
}
