// Pending leadership transfers: requests that wait for an outcome from the core.
// Owns: the pending requests. Does not own: the choice of the new leader, and the transfer itself (the core).
// T1. Each settles exactly once: with the core's outcome, or `unknown` on a timeout, a full queue or a stop.

import type { Input, RequestId, StoreId, TransferOutcome } from '../../../raft/types.ts';
import type { Clock } from '../../lib/clock.ts';
import { peerLimits } from './limits.ts';
import { PendingRequests } from './pending-requests.ts';

/** `ended`: this peer has stepped down. Any other value but `unknown`: it still leads, or never did. */
export type TransferSettlement =
  | 'ended'
  | 'unknown'
  | Extract<TransferOutcome, { kind: 'refused' }>['reason'];

export class Transfers {
  readonly #push: (input: Input) => boolean;
  readonly #pending: PendingRequests<RequestId, TransferSettlement>;

  constructor({ clock, push }: { clock: Clock; push: (input: Input) => boolean }) {
    this.#push = push;
    this.#pending = new PendingRequests<RequestId, TransferSettlement>({
      clock,
      max: peerLimits.callsMax,
      full: 'unknown',
      late: 'unknown',
    });
  }

  /** Transfers to `to`, or to the most up-to-date voter. Settles within `withinMs` milliseconds. */
  request(to: StoreId | undefined, withinMs: number): Promise<TransferSettlement> {
    return this.#pending.ask(
      (requestId) => (this.#push({ kind: 'transfer', requestId, to }) ? undefined : 'unknown'),
      withinMs,
    );
  }

  onOutcome(outcome: TransferOutcome): void {
    this.#pending.settle(outcome.requestId, outcome.kind === 'ended' ? 'ended' : outcome.reason);
  }

  stop(): void {
    this.#pending.abandon();
  }
}
