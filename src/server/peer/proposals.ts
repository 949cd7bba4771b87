// Proposals: commands in this leader's core that wait for their commit.
// Owns: the pending map and its bound. Does not own: forwarding and retries (Writer).
//
// P1. At most `limits.proposalsMax` are pending; the next is refused, never queued.
// P2. Each settles exactly once: applied, refused, overtaken, or unknown when its time is up.
// P3. "Overtaken" needs proof: another term's entry was committed at its index. A change of leader proves nothing.

import type { Entry, ProposalOutcome, RequestId, Snapshot } from '../../../raft/types.ts';
import { present, unreachable } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import type { EntryResult } from '../../model/command.ts';
import type { Applied } from './control-plane.ts';
import { peerLimits } from './limits.ts';
import { PendingRequests } from './pending-requests.ts';
import type { WriteRefusal } from './ports.ts';

export type Settlement =
  | { readonly kind: 'applied'; readonly applied: Applied }
  /** Certainly not applied, and never will be. */
  | { readonly kind: 'refused'; readonly reason: WriteRefusal }
  | { readonly kind: 'unknown' };

const busy = { kind: 'refused', reason: 'BUSY' } as const;
const overtaken = { kind: 'refused', reason: 'OVERTAKEN' } as const;
const unknown = { kind: 'unknown' } as const;

export class Proposals {
  readonly #clock: Clock;
  readonly #push: (requestId: RequestId, time: number, data: Uint8Array) => boolean;
  readonly #pending: PendingRequests<RequestId, Settlement>;
  readonly #byIndex = new Map<number, RequestId>();

  constructor(options: {
    clock: Clock;
    push: (requestId: RequestId, time: number, data: Uint8Array) => boolean;
  }) {
    const { clock } = options;
    this.#clock = clock;
    this.#push = options.push;
    this.#pending = new PendingRequests<RequestId, Settlement>({
      clock,
      max: peerLimits.proposalsMax,
      full: busy,
      late: unknown,
      onSettled: (_, place) => {
        if (place !== undefined) this.#byIndex.delete(place.index);
      },
    });
  }

  /** Settles at the latest after `withinMs` milliseconds. */
  submit(data: Uint8Array, withinMs: number): Promise<Settlement> {
    return this.#pending.ask(
      (requestId) => (this.#push(requestId, this.#clock.wallMs(), data) ? undefined : busy),
      withinMs,
    );
  }

  get pendingCount(): number {
    return this.#pending.size;
  }

  onOutcome(outcome: ProposalOutcome): void {
    if (!this.#pending.has(outcome.requestId)) return;
    switch (outcome.kind) {
      case 'appended': {
        // One peer can append at an index twice, in two of its terms. The older entry left this log, but another
        // peer may still hold it and commit it one day (P3).
        const older = this.#byIndex.get(outcome.index);
        if (older !== undefined) this.#pending.settle(older, unknown);
        this.#pending.setPlace(outcome.requestId, outcome);
        this.#byIndex.set(outcome.index, outcome.requestId);
        return;
      }
      case 'refused':
        // `TRANSFERRING` is reported as `NOT_LEADER`: the writer then looks for the new leader.
        this.#pending.settle(outcome.requestId, {
          kind: 'refused',
          reason: outcome.reason === 'BUSY' ? 'BUSY' : 'NOT_LEADER',
        });
        return;
      default:
        unreachable(outcome);
    }
  }

  onApplied(entry: Entry, result: EntryResult | undefined): void {
    const requestId = this.#byIndex.get(entry.index);
    if (requestId === undefined) return;
    const place = present(this.#pending.placeOf(requestId), 'a proposal known by its index is pending');
    if (place.term === entry.term) {
      const applied = appliedOf(entry.index, present(result, 'a command has a result'));
      this.#pending.settle(requestId, { kind: 'applied', applied });
    } else {
      this.#pending.settle(requestId, overtaken);
    }
  }

  /**
   * A snapshot replaced the log up to its last entry, of `term` at `index`: this peer does not apply the entries before it. Only for
   * that last entry is the term known, and with it the outcome (P3).
   */
  onJump({ index, term }: Snapshot): void {
    for (const [requestId, place] of this.#pending.upTo(index)) {
      const isOvertaken = place.index === index && place.term !== term;
      this.#pending.settle(requestId, isOvertaken ? overtaken : unknown);
    }
  }

  /** The peer stops: pending proposals end with an unknown outcome. */
  stop(): void {
    this.#pending.abandon();
  }
}

/** A duplicate command has the index and result of its first application. */
function appliedOf(index: number, result: EntryResult): Applied {
  if (result.kind === 'repeated') return { index: result.index, result: result.result };
  return { index, result };
}
