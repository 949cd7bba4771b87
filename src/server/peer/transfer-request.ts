// Leadership transfers that users request, by peer name, through any peer.
//
// H1. A transfer ends within `limits.requestMs`: another peer leads; refused, with nothing changed; or OUTCOME_UNKNOWN.

import { membersOf } from '../../../raft/membership.ts';
import type { Configuration, Member, PeerId } from '../../../raft/types.ts';
import { unreachable } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { TransferResponse, TransferRequest } from '../../protocol/api/api.ts';
import type { Core } from './core.ts';
import type { LeadershipTracker } from './leadership-tracker.ts';
import { unchanged, unknownMember } from './membership/members.ts';
import { transferTargetOf } from './transfer-target.ts';
import type { TransferSettlement } from './transfers.ts';

/** Runs on the leader. Throws an OrionError whose code means that nothing changed, or OUTCOME_UNKNOWN. */
export async function transferLeadership(
  core: Core,
  { to }: TransferRequest,
  options: { readonly self: PeerId; readonly clock: Clock; readonly leadership: LeadershipTracker },
): Promise<TransferResponse> {
  const { self: before, clock, leadership } = options;
  const deadlineMs = clock.monotonicMs() + limits.requestMs;
  const { configuration } = core.status;
  const target = to === undefined ? undefined : voterOf(configuration, to);
  if (target !== undefined && target.storeId === core.status.leader) {
    throw new OrionError('CONFLICT', `${target.peerId} is already the leader`);
  }
  if (target !== undefined && core.stateCheck.foundToDiffer(target.storeId)) {
    throw new OrionError('CONFLICT', `${target.peerId} cannot lead: its state differs from the majority's`);
  }
  const preferred = transferTargetOf(core.status, {
    differs: core.stateCheck.foundToDiffer,
    nowMs: clock.monotonicMs(),
  });
  const settlement = await core.transfers.request(target?.storeId ?? preferred, limits.requestMs);
  if (settlement !== 'ended') throw refusal(settlement, to ?? 'the target');
  for (;;) {
    const { leader } = core.status;
    const found = configuration.voters.find(({ storeId }) => storeId === leader);
    if (found !== undefined) {
      return { ...unchanged(core.status.configuration), before, leader: found.peerId };
    }
    const withinMs = deadlineMs - clock.monotonicMs();
    if (withinMs <= 0) throw refusal('unknown', to ?? 'the target');
    await leadership.changed(withinMs);
  }
}

function voterOf(configuration: Configuration, id: string): Member {
  const voter = configuration.voters.find((member) => member.peerId === id);
  if (voter !== undefined) return voter;
  if (membersOf(configuration).every((member) => member.peerId !== id))
    throw unknownMember(configuration, id);
  throw new OrionError('CONFLICT', `${id} is a learner, and cannot lead: promote it first`);
}

function refusal(reason: Exclude<TransferSettlement, 'ended'>, id: string): OrionError {
  switch (reason) {
    case 'NOT_LEADER':
      return new OrionError('NO_LEADER', 'this peer is no longer the leader: try again');
    case 'UNKNOWN_TARGET':
      return new OrionError('CONFLICT', `${id} is no longer a voter: check the cluster status`);
    case 'NO_TARGET':
      return new OrionError('CONFLICT', 'no other voter is reachable: bring one back first');
    case 'UNFIT_TARGET':
      return new OrionError(
        'CONFLICT',
        `${id} cannot lead: it is receiving a snapshot, or its disk is full or lost entries; choose another peer, or wait`,
      );
    case 'TRANSFERRING':
      return new OrionError('CHANGE_IN_PROGRESS', 'a leadership transfer is already in progress');
    case 'TIMED_OUT':
      return new OrionError('LAGGING', `${id} did not catch up in time; the leader is unchanged`);
    case 'unknown':
      return new OrionError('OUTCOME_UNKNOWN', 'timed out waiting for the new leader');
    default:
      return unreachable(reason);
  }
}
