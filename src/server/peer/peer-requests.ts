// Requests to other peers over their links, each pending until its response arrives.
// Owns: the pending requests and their numbers. Does not own: the content of a request, and retries.
// Q1. A request that was not queued to the link certainly had no effect. If it was queued, and the link goes
//     down or it times out before a response, its outcome is unknown.
// Q2. At most `waitingMax` requests are pending; further ones are rejected.
// Q3. A number is never reused, not even after a restart: a late response to a request of an earlier run must
//     not settle another request.
// Q4. Only the addressed peer can respond, and only once.

import type { StoreId } from '../../../raft/types.ts';
import type { Clock } from '../../lib/clock.ts';
import { PendingRequests } from './pending-requests.ts';
import type { PeerMessage } from './ports.ts';

/** Numbers of one run; even after a million starts they are safe integers. */
const numbersOfRun = 2 ** 32;

export type PeerRequestOutcome<Answer> =
  | { readonly kind: 'answered'; readonly answer: Answer }
  /** It never left this peer: too many requests are pending, or there is no link. */
  | { readonly kind: 'unsent'; readonly reason: 'FULL' | 'NO_LINK' }
  | { readonly kind: 'unknown' };

export class PeerRequests<Answer> {
  readonly #send: (to: StoreId, message: PeerMessage) => boolean;
  readonly #pending: PendingRequests<number, PeerRequestOutcome<Answer>>;
  /** The receiver of each pending request. */
  readonly #asked = new Map<number, StoreId>();

  constructor(options: {
    clock: Clock;
    waitingMax: number;
    /** The number of this run, higher than all earlier ones. */
    incarnation: number;
    send: (to: StoreId, message: PeerMessage) => boolean;
  }) {
    this.#send = options.send;
    this.#pending = new PendingRequests<number, PeerRequestOutcome<Answer>>({
      clock: options.clock,
      max: options.waitingMax,
      full: { kind: 'unsent', reason: 'FULL' }, // Q2
      late: { kind: 'unknown' },
      lastId: options.incarnation * numbersOfRun, // Q3
      onSettled: (requestId) => this.#asked.delete(requestId),
    });
  }

  /** Settles at the latest after `withinMs` milliseconds. */
  ask(request: {
    to: StoreId;
    /** Builds the message; its response carries the same number. */
    message: (requestId: number) => PeerMessage;
    withinMs: number;
  }): Promise<PeerRequestOutcome<Answer>> {
    const { to, message, withinMs } = request;
    return this.#pending.ask((requestId) => {
      if (!this.#send(to, message(requestId))) return { kind: 'unsent', reason: 'NO_LINK' };
      this.#asked.set(requestId, to);
      return undefined;
    }, withinMs);
  }

  onResponse(from: StoreId, requestId: number, answer: Answer): void {
    if (this.#asked.get(requestId) === from) this.#pending.settle(requestId, { kind: 'answered', answer }); // Q4
  }

  onLinkDown(storeId: StoreId): void {
    for (const [requestId, to] of this.#asked) {
      if (to === storeId) this.#pending.settle(requestId, { kind: 'unknown' });
    }
  }

  /** Settles all pending requests as unknown. */
  abandon(): void {
    this.#pending.abandon();
  }
}
