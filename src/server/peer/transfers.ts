// Pending leadership transfers: requests to the core that wait for its answer.
// Owns: the pending requests. Does not own: the choice of the new leader, and the transfer itself (the core).
//
// T1. Each settles exactly once: the core's answer, or `unknown` when the time is up, the queue is full or the peer stops.

import type { TransferOutcome } from '../../../raft/transfer.ts';
import type { Input, RequestId, StoreId } from '../../../raft/types.ts';
import type { Clock } from '../../lib/clock.ts';
import { peerLimits } from './limits.ts';
import { PendingRequests } from './pending-requests.ts';

/** `ended`: this peer leads no more. Any other answer but `unknown`: it leads on, or never did. */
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

  /** Hands over to `to`, or to whoever has most. Settles at the latest after `withinMs` milliseconds. */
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
