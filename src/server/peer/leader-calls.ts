// Requests that only the leader can carry out, sent to it from any peer.
// V1. At most one copy of a request is outstanding: it is retried only if the last attempt certainly had no
//     effect.
// V2. Each attempt is addressed to one term: a peer that does not lead that term rejects it.
// V3. A call ends within `limits.requestMs`: done; refused with a reason; NO_LEADER or NO_QUORUM (without
//     effect); or OUTCOME_UNKNOWN, which is never retried.

import type { StoreId, Term } from '../../../raft/types.ts';
import { unreachable } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { isOrionError, OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { LeaderRequest } from '../../protocol/api/api.ts';
import type { Core } from './core.ts';
import type { LeadershipTracker } from './leadership-tracker.ts';
import type { PeerRequests } from './peer-requests.ts';
import type { CallReply } from './ports.ts';
import type { Route } from './writer.ts';

export interface LeaderCallsOptions {
  readonly clock: Clock;
  readonly leadership: LeadershipTracker;
  readonly core: () => Core | undefined;
  readonly route: () => Route;
  /** Carries out the request on this peer, the leader. Its errors reach the user. */
  readonly perform: (core: Core, request: LeaderRequest) => Promise<unknown>;
  /** The error that explains why this peer knows of no leader. */
  readonly noLeader: () => OrionError;
}

export class LeaderCalls {
  readonly #options: LeaderCallsOptions;

  constructor(options: LeaderCallsOptions) {
    this.#options = options;
  }

  async call(request: LeaderRequest): Promise<unknown> {
    const { clock, leadership, noLeader } = this.#options;
    const deadlineMs = clock.monotonicMs() + limits.requestMs;
    for (;;) {
      const withinMs = deadlineMs - clock.monotonicMs();
      if (withinMs <= 0) throw noLeader();
      const response = await this.#attempt(request, withinMs);
      switch (response.kind) {
        case 'done':
          return response.value;
        case 'failed':
          throw new OrionError(response.code, response.message);
        case 'unknown':
          throw new OrionError(
            'OUTCOME_UNKNOWN',
            'timed out; the change may still be applied: check "orion cluster status" before you retry',
          );
        case 'refused':
          await leadership.changed(Math.min(limits.leaderRetryMs, withinMs));
          break;
        default:
          unreachable(response);
      }
    }
  }

  /** On the leader: carries out the request, and returns the outcome in a form that can be sent. */
  async perform(request: LeaderRequest): Promise<CallReply> {
    const core = this.#options.core();
    if (core === undefined) return { kind: 'refused' };
    try {
      return { kind: 'done', value: await this.#options.perform(core, request) };
    } catch (error) {
      if (isOrionError(error, 'NO_LEADER')) return { kind: 'refused' };
      if (isOrionError(error, 'OUTCOME_UNKNOWN')) return { kind: 'unknown' };
      if (!isOrionError(error)) throw error;
      return { kind: 'failed', code: error.code, message: error.message.slice(0, limits.linkTextCharsMax) };
    }
  }

  #attempt(request: LeaderRequest, withinMs: number): Promise<CallReply> | CallReply {
    const route = this.#options.route();
    switch (route.kind) {
      case 'here':
        return this.perform(request);
      case 'leader': {
        const { storeId: to, term } = route;
        const calls = this.#options.core()?.calls;
        return calls === undefined ? { kind: 'refused' } : ask(calls, { to, term, request, withinMs });
      }
      case 'nowhere':
        return { kind: 'refused' };
      default:
        return unreachable(route);
    }
  }
}

async function ask(
  calls: PeerRequests<CallReply>,
  call: { to: StoreId; term: Term; request: LeaderRequest; withinMs: number },
): Promise<CallReply> {
  const { to, term, request, withinMs } = call;
  const outcome = await calls.ask({
    to,
    message: (requestId) => ({ kind: 'call', requestId, term, request }),
    withinMs,
  });
  switch (outcome.kind) {
    case 'answered':
      return outcome.answer;
    case 'unsent':
      return { kind: 'refused' };
    case 'unknown':
      return { kind: 'unknown' };
    default:
      return unreachable(outcome);
  }
}
