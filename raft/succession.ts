// Early elections: a leader may be replaced without an election timeout if it transferred its leadership or
// its process is dead. Only then do peers vote although they recently heard from a leader (§4.2.3).
// Owns: the leader that this peer knows to be dead. Does not own: when to campaign (timer.ts), the transfer
// itself (transfer.ts).
// U1. A leader that sent TimeoutNow no longer leads that term (T2): peers accept vote requests of the
//     campaign that it caused.
// U2. A leader whose process died never leads the same term again. A candidate that gives this cause gets
//     votes only from peers that detected the same death themselves, for the same leader and term, and have
//     not heard from a leader since.

import { unreachable } from '../src/lib/assert.ts';
import type { VoteRequest } from './election.ts';
import type { StoreId, Term, VoteCause } from './types.ts';

export class Succession {
  #lost: { readonly leader: StoreId; readonly term: Term } | undefined;

  /** The cause of a campaign that this peer starts by itself. */
  get cause(): VoteCause {
    return this.#lost === undefined ? { kind: 'timeout' } : { kind: 'lost', ...this.#lost };
  }

  onLost(lost: { readonly leader: StoreId; readonly term: Term }): void {
    this.#lost = lost;
  }

  /** A leader is known, possibly this peer. */
  onLeader(): void {
    this.#lost = undefined;
  }

  /** Whether a peer in `term` considers the request despite an active leader. */
  excuses({ cause, term: wanted }: VoteRequest, term: Term): boolean {
    switch (cause.kind) {
      case 'timeout':
        return false;
      case 'transfer':
        return wanted === term + 1; // U1
      case 'lost':
        return cause.leader === this.#lost?.leader && cause.term === this.#lost.term; // U2
      default:
        return unreachable(cause);
    }
  }
}
