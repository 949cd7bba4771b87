// The writer: submits a user's command to the leader, retries it, and reports its outcome.
//
// X1. The writer waits for one copy of a command at a time, and sends the next one when the last was refused or its outcome is
//     unknown. All copies carry the same operation id, so that only the first one is applied (state/operations.ts).
// X2. A write ends within `limits.requestMs`, or the shorter time that it is given: applied; certainly not applied (NO_LEADER,
//     NO_QUORUM, BUSY, or CONFLICT if the leader does not know the command); or OUTCOME_UNKNOWN.
// X3. "Certainly not applied" requires that every copy was refused. Once the outcome of one copy is unknown, only a result settles
//     the write; otherwise it ends as OUTCOME_UNKNOWN.

import type { StoreId, Term } from '../../../raft/types.ts';
import { unreachable } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { Applied } from './control-plane.ts';
import { forwardWrite } from './forwarding.ts';
import type { LeadershipTracker } from './leadership-tracker.ts';
import type { PeerRequests } from './peer-requests.ts';
import type { ForwardReply } from './ports.ts';
import type { Proposals, Settlement } from './proposals.ts';

/** Where a write can go now. */
export type Route =
  | { readonly kind: 'here' }
  | { readonly kind: 'leader'; readonly storeId: StoreId; readonly term: Term }
  /** There is no leader, or it cannot be reached. */
  | { readonly kind: 'nowhere' };

/** The parts that carry a write; absent while this peer has no core. */
export interface WriteParts {
  readonly proposals: Proposals;
  readonly forwards: PeerRequests<ForwardReply>;
}

export class Writer {
  readonly #clock: Clock;
  readonly #leadership: LeadershipTracker;
  readonly #route: () => Route;
  readonly #parts: () => WriteParts | undefined;
  readonly #noLeader: () => OrionError;
  readonly #busy: () => OrionError;

  constructor(options: {
    clock: Clock;
    leadership: LeadershipTracker;
    route: () => Route;
    parts: () => WriteParts | undefined;
    /** The error that explains why this peer knows of no leader. */
    noLeader: () => OrionError;
    /** The error that explains why this peer accepts no more writes now. */
    busy: () => OrionError;
  }) {
    this.#clock = options.clock;
    this.#leadership = options.leadership;
    this.#route = options.route;
    this.#parts = options.parts;
    this.#noLeader = options.noLeader;
    this.#busy = options.busy;
  }

  /** `data`: a command with an origin, so that copies of it are applied once; or one that is safe to apply twice. */
  async write(data: Uint8Array, totalMs: number = limits.requestMs): Promise<Applied> {
    const deadline = this.#clock.monotonicMs() + totalMs;
    let doubt: OrionError | undefined; // X3
    for (;;) {
      const withinMs = deadline - this.#clock.monotonicMs();
      if (withinMs <= 0) throw doubt ?? this.#noLeader();
      const leaders = this.#leadership.changes;
      let settlement: Settlement;
      try {
        settlement = await this.#attempt(data, withinMs);
      } catch (error) {
        throw doubt ?? error;
      }
      switch (settlement.kind) {
        case 'applied':
          return settlement.applied;
        case 'unknown':
          doubt ??= outcomeUnknown();
          break;
        case 'refused':
          if (settlement.reason === 'UNKNOWN_COMMAND') throw doubt ?? unknownCommand();
          if (settlement.reason === 'BUSY' && doubt === undefined) throw this.#busy();
          break;
        default:
          unreachable(settlement);
      }
      if (doubt !== undefined && this.#parts() === undefined) throw doubt; // this peer stops
      if (this.#leadership.changes !== leaders) continue; // there is a new leader
      await this.#leadership.changed(
        Math.min(limits.leaderRetryMs, Math.max(0, deadline - this.#clock.monotonicMs())),
      );
    }
  }

  #attempt(data: Uint8Array, withinMs: number): Promise<Settlement> | Settlement {
    const parts = this.#parts();
    const route = this.#route();
    if (parts === undefined) return { kind: 'refused', reason: 'NOT_LEADER' };
    switch (route.kind) {
      case 'here':
        return parts.proposals.submit(data, withinMs);
      case 'leader':
        return forwardWrite(parts.forwards, { to: route.storeId, term: route.term, data, withinMs });
      case 'nowhere':
        return { kind: 'refused', reason: 'NOT_LEADER' };
      default:
        return unreachable(route);
    }
  }
}

export function busy(): OrionError {
  return new OrionError('BUSY', 'too many requests are waiting to be committed: back off and try again');
}

function unknownCommand(): OrionError {
  return new OrionError(
    'CONFLICT',
    'the leader runs an older version that does not support this command: upgrade every peer first',
  );
}

export function outcomeUnknown(): OrionError {
  return new OrionError(
    'OUTCOME_UNKNOWN',
    'timed out waiting for the leader; the write may have been applied: read the object before you try again',
  );
}
