// Pending member changes: changes that this leader submitted to its core and whose outcome is not known yet.
// Owns: the pending changes and their bound. Does not own: which change is allowed (raft/membership.ts).
//
// C1. Each change settles exactly once: done, refused, overtaken, or unknown when its time is up.
// C2. A change is done when a configuration that is not joint is applied at its index or behind it. Another leader may have
//     completed it.
// C3. "Overtaken" needs proof: an entry of another term was committed at its index.

import type {
  ChangeOutcome,
  ChangeRefusal,
  Configuration,
  Entry,
  Input,
  LogIndex,
  MemberChange,
  RequestId,
  Snapshot,
} from '../../../../raft/types.ts';
import { unreachable } from '../../../lib/assert.ts';
import type { Clock } from '../../../lib/clock.ts';
import { peerLimits } from '../limits.ts';
import { PendingRequests } from '../pending-requests.ts';

export type ChangeSettlement =
  | { readonly kind: 'done'; readonly configuration: Configuration }
  /** The change has no effect, now or later. */
  | { readonly kind: 'refused'; readonly reason: ChangeRefusal | 'BUSY' | 'OVERTAKEN' }
  | { readonly kind: 'unknown' };

const busy = { kind: 'refused', reason: 'BUSY' } as const;
const overtaken = { kind: 'refused', reason: 'OVERTAKEN' } as const;
const unknown = { kind: 'unknown' } as const;

export class PendingMemberChanges {
  readonly #clock: Clock;
  readonly #push: (input: Input) => boolean;
  readonly #pending: PendingRequests<RequestId, ChangeSettlement>;

  constructor(options: { clock: Clock; push: (input: Input) => boolean }) {
    const { clock } = options;
    this.#clock = clock;
    this.#push = options.push;
    this.#pending = new PendingRequests<RequestId, ChangeSettlement>({
      clock,
      max: peerLimits.memberChangesMax,
      full: busy,
      late: unknown,
    });
  }

  /** Settles at the latest after `withinMs` milliseconds. */
  submit(asked: {
    change: MemberChange;
    basedOn: LogIndex;
    withinMs: number;
    /** Stored in the log entry (member-note.ts). */
    note?: string | undefined;
  }): Promise<ChangeSettlement> {
    const { change, basedOn, withinMs, note } = asked;
    return this.#pending.ask((requestId) => {
      const input = {
        kind: 'changeMembers',
        requestId,
        time: this.#clock.wallMs(),
        basedOn,
        change,
      } as const;
      return this.#push(note === undefined ? input : { ...input, note }) ? undefined : busy;
    }, withinMs);
  }

  onOutcome(outcome: ChangeOutcome): void {
    switch (outcome.kind) {
      case 'appended':
        return this.#pending.setPlace(outcome.requestId, outcome);
      case 'refused':
        return this.#pending.settle(outcome.requestId, { kind: 'refused', reason: outcome.reason });
      default:
        unreachable(outcome);
    }
  }

  onApplied({ index, term, payload }: Entry): void {
    if (this.#pending.size === 0) return;
    for (const [requestId, place] of this.#pending.upTo(index)) {
      if (index === place.index && term !== place.term) {
        this.#pending.settle(requestId, overtaken); // C3
      } else if (payload.kind === 'configuration' && payload.membership.outgoing.length === 0) {
        this.#pending.settle(requestId, { kind: 'done', configuration: { ...payload.membership, index } }); // C2
      }
    }
  }

  /** A snapshot replaced the log up to its last entry, of `term` at `index`: this peer does not apply the entries before it. */
  onJump({ index, term }: Snapshot): void {
    for (const [requestId, place] of this.#pending.upTo(index)) {
      const isOvertaken = place.index === index && place.term !== term; // C3
      this.#pending.settle(requestId, isOvertaken ? overtaken : unknown);
    }
  }

  stop(): void {
    this.#pending.abandon();
  }
}
