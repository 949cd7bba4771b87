// Forwarding: a follower sends a user's write to the leader over the peer link, and the leader responds.
// Owns: both sides of the exchange. Does not own: the choice of the leader, and retries.
// F1. A write is addressed to one term: a peer that does not lead that term rejects it.
// F2. A leader appends only commands that it can decode: a committed command of a later version would stop
//     every peer that does not support it.

import type { StoreId, Term } from '../../../raft/types.ts';
import { asIndex } from '../../../raft/types.ts';
import { unreachable } from '../../lib/assert.ts';
import { limits } from '../../lib/limits.ts';
import type { CommandResult } from '../../model/command.ts';
import type { PeerRequests } from './peer-requests.ts';
import type { CommandCodec, ForwardReply } from './ports.ts';
import type { Proposals, Settlement } from './proposals.ts';

/** The follower's side. Settles at the latest after `withinMs` milliseconds. */
export async function forwardWrite(
  requests: PeerRequests<ForwardReply>,
  write: { to: StoreId; term: Term; data: Uint8Array; withinMs: number },
): Promise<Settlement> {
  const { to, term, data, withinMs } = write;
  const outcome = await requests.ask({
    to,
    message: (requestId) => ({ kind: 'forward', requestId, term, data }),
    withinMs,
  });
  switch (outcome.kind) {
    case 'answered':
      return settlementOf(outcome.answer);
    case 'unsent':
      return { kind: 'refused', reason: outcome.reason === 'FULL' ? 'BUSY' : 'NOT_LEADER' };
    case 'unknown':
      return { kind: 'unknown' };
    default:
      return unreachable(outcome);
  }
}

function settlementOf(answer: ForwardReply): Settlement {
  switch (answer.kind) {
    case 'applied': {
      const { index, result } = answer;
      return { kind: 'applied', applied: { index, result: result as CommandResult } };
    }
    case 'refused':
    case 'unknown':
      return answer;
    default:
      return unreachable(answer);
  }
}

/** The leader's side: proposes a forwarded write if it is addressed to `leadsTerm`. */
export async function handleForward(options: {
  proposals: Proposals;
  codec: CommandCodec;
  /** The term that this peer leads now, if any. */
  leadsTerm: Term | undefined;
  term: Term;
  data: Uint8Array;
}): Promise<ForwardReply> {
  const { proposals, codec, leadsTerm, term, data } = options;
  if (leadsTerm !== term) return { kind: 'refused', reason: 'NOT_LEADER' };
  if (!isReadable(codec, data)) return { kind: 'refused', reason: 'UNKNOWN_COMMAND' }; // F2
  const settlement = await proposals.submit(data, limits.requestMs);
  if (settlement.kind !== 'applied') return settlement;
  const { index, result } = settlement.applied;
  return { kind: 'applied', index: asIndex(index), result };
}

function isReadable(codec: CommandCodec, data: Uint8Array): boolean {
  try {
    codec.decode(data);
    return true;
  } catch {
    return false;
  }
}
