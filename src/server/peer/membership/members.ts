// Membership changes that users request, by peer name and address, through any peer.
// Owns: resolving a name to a store, the error messages. Does not own: the change itself (the core).
// M1. A change is based on the configuration that it was validated against; the core rejects it if that has
//     changed.
// M2. A new member must first respond at its address with its store id. Nothing is appended before that.
// M3. A request ends within `limits.requestMs`: done; refused, with nothing changed; or OUTCOME_UNKNOWN.

import { membersOf } from '../../../../raft/membership.ts';
import {
  asPeerId,
  type ChangeRefusal,
  type Configuration,
  type Member,
  type MemberChange,
  type StoreId,
} from '../../../../raft/types.ts';
import { unreachable } from '../../../lib/assert.ts';
import type { Clock } from '../../../lib/clock.ts';
import { type ErrorCode, OrionError } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import type {
  ConfigurationView,
  MemberAsked,
  MemberRequest,
  MembersResponse,
} from '../../../protocol/api/api.ts';
import type { Core } from '../core.ts';
import type { LeadershipTracker } from '../leadership-tracker.ts';
import type { Links } from '../links.ts';
import { encodeNote } from './member-note.ts';
import type { Roster } from './roster.ts';

export interface MembersOptions {
  readonly clock: Clock;
  readonly links: Links;
  readonly roster: Roster;
  readonly leadership: LeadershipTracker;
}

type AddRequest = MemberRequest & { readonly kind: 'add' };

/** Carries out `request` on the leader. Throws an OrionError with a code of `refusals`, or OUTCOME_UNKNOWN. */
export async function changeMembers(
  core: Core,
  request: MemberAsked,
  options: MembersOptions,
): Promise<MembersResponse> {
  const deadlineMs = options.clock.monotonicMs() + limits.requestMs;
  const { configuration } = core.status;
  const found =
    request.kind === 'add' ? await findDisk(configuration, request, options, deadlineMs) : undefined;
  try {
    const change = changeOf(configuration, request, found?.storeId);
    const settlement = await core.members.submit({
      change,
      basedOn: configuration.index, // M1
      withinMs: Math.max(0, deadlineMs - options.clock.monotonicMs()),
      note: encodeNote({ origin: request.origin, status: request.kind === 'add' ? 202 : 200 }),
    });
    switch (settlement.kind) {
      case 'done':
        return responseOf(configuration, change, settlement.configuration);
      case 'refused':
        throw refusal(settlement.reason, request.id);
      case 'unknown':
        throw new OrionError('OUTCOME_UNKNOWN', 'timed out waiting for the change');
      default:
        return unreachable(settlement);
    }
  } finally {
    found?.release();
  }
}

function changeOf(
  configuration: Configuration,
  request: MemberRequest,
  storeId: StoreId | undefined,
): MemberChange {
  const holder = holderOf(configuration, request.id);
  if (request.kind === 'add' && storeId !== undefined) {
    const { id, api, raft, as } = request;
    const member: Member = { storeId, peerId: asPeerId(id), api, raft };
    return holder === undefined
      ? { kind: 'add', member, wants: as }
      : { kind: 'replace', old: holder.storeId, member };
  }
  if (holder === undefined) throw unknownMember(configuration, request.id);
  return { kind: request.kind === 'promote' ? 'promote' : 'remove', storeId: holder.storeId };
}

/** The member of that name; of two, while a disk is being replaced, the new one. */
function holderOf(configuration: Configuration, id: string): Member | undefined {
  return membersOf(configuration).findLast((member) => member.peerId === id);
}

/** M2. Finds the non-member store that connects under that name. It is dialled until `release` is called. */
async function findDisk(
  configuration: Configuration,
  request: AddRequest,
  { clock, links, roster, leadership }: MembersOptions,
  deadlineMs: number,
): Promise<{ readonly storeId: StoreId; readonly release: () => void }> {
  const { id, raft, replace } = request;
  const holder = holderOf(configuration, id);
  if (holder !== undefined && !replace) throw refusal('ALREADY_MEMBER', id);
  if (holder === undefined && replace) throw unknownMember(configuration, id);
  const members = new Set(membersOf(configuration).map(({ storeId }) => storeId));
  const release = roster.dial({ peerId: asPeerId(id), raft });
  for (;;) {
    const answering = links.identities().filter(({ peerId }) => peerId === id);
    const fresh = answering.find(({ storeId }) => !members.has(storeId));
    if (fresh !== undefined) return { storeId: fresh.storeId, release };
    // A link to the old disk shows that it is still running, so waiting is pointless.
    const withinMs = answering.length > 0 ? 0 : deadlineMs - limits.commitReserveMs - clock.monotonicMs();
    if (withinMs <= 0) {
      release();
      if (answering.length > 0) {
        throw new OrionError(
          'CONFLICT',
          `${id} runs with the disk that is already a member: there is nothing to replace`,
        );
      }
      const why = links.refusal(asPeerId(id)) ?? `start it there with "orion peer start --join URL,..."`;
      throw new OrionError('CONFLICT', `${id} does not respond at ${raft}, or cannot join: ${why}`);
    }
    await leadership.changed(Math.min(limits.leaderRetryMs, withinMs));
  }
}

function responseOf(before: Configuration, change: MemberChange, after: Configuration): MembersResponse {
  const voters = { before: before.voters.length, after: votersAfter(before, change) };
  return {
    configuration: configurationView(after),
    voters,
    tolerance: { before: tolerance(voters.before), after: tolerance(voters.after) },
  };
}

/** The response if the membership stays the same. */
export function unchanged(configuration: Configuration): MembersResponse {
  const voters = { before: configuration.voters.length, after: configuration.voters.length };
  const lost = tolerance(configuration.voters.length);
  return {
    configuration: configurationView(configuration),
    voters,
    tolerance: { before: lost, after: lost },
  };
}

/** The number of voters once the change is complete, including the promotion of a learner. */
function votersAfter({ voters, learners }: Configuration, change: MemberChange): number {
  switch (change.kind) {
    case 'readdress':
      return voters.length;
    case 'add':
      return voters.length + (change.wants === 'voter' ? 1 : 0);
    case 'replace':
      return voters.length;
    case 'promote': {
      const replaces = learners.find(({ storeId }) => storeId === change.storeId)?.replaces;
      return voters.length + (voters.some(({ storeId }) => storeId === replaces) ? 0 : 1);
    }
    case 'remove':
      return voters.filter(({ storeId }) => storeId !== change.storeId).length;
    default:
      return unreachable(change);
  }
}

/** How many of `voters` can fail without losing the quorum. */
const tolerance = (voters: number): number => Math.floor((voters - 1) / 2);

function configurationView({ index, voters, learners }: Configuration): ConfigurationView {
  return {
    index,
    voters: voters.map(memberView),
    learners: learners.map((learner) => ({ ...memberView(learner), wants: learner.wants })),
  };
}

function memberView({ peerId, storeId, api, raft }: Member): ConfigurationView['voters'][number] {
  return { id: peerId, storeId, api, raft };
}

export function unknownMember(configuration: Configuration, id: string): OrionError {
  const ids = new Set(membersOf(configuration).map(({ peerId }) => peerId));
  return new OrionError(
    'NOT_FOUND',
    `${id} is not a peer of this cluster; its peers are ${[...ids].toSorted().join(', ')}`,
  );
}

type Reason = ChangeRefusal | 'BUSY' | 'OVERTAKEN';

const refusals: Readonly<
  Record<Reason, { readonly code: ErrorCode; readonly message: (id: string) => string }>
> = {
  NOT_LEADER: { code: 'NO_LEADER', message: () => 'this peer is no longer the leader: try again' },
  TRANSFERRING: { code: 'NO_LEADER', message: () => 'this peer is handing over its leadership: try again' },
  OVERTAKEN: {
    code: 'NO_LEADER',
    message: () => 'this peer is no longer the leader, and nothing has changed: try again',
  },
  BUSY: { code: 'BUSY', message: () => 'too many pending changes: try again' },
  NO_OP_NOT_COMMITTED: {
    code: 'BUSY',
    message: () => 'the leader has just been elected, and has not committed anything yet: try again',
  },
  CHANGE_IN_PROGRESS: {
    code: 'CHANGE_IN_PROGRESS',
    message: () =>
      'another membership change is in progress: check `orion cluster status`, and try again when it is done',
  },
  CONFIGURATION_MOVED: {
    code: 'CHANGE_IN_PROGRESS',
    message: () => 'the membership has just changed: check `orion cluster status` before you retry',
  },
  UNKNOWN_MEMBER: { code: 'NOT_FOUND', message: (id) => `${id} is not a peer of this cluster` },
  ALREADY_MEMBER: {
    code: 'ALREADY_MEMBER',
    message: (id) => `${id} is already a member: choose another id, or use --replace if its disk was lost`,
  },
  REMOVED: {
    code: 'REMOVED',
    message: (id) =>
      `the disk of ${id} was permanently removed from this cluster: start it with an empty data directory`,
  },
  TOO_MANY_MEMBERS: {
    code: 'CONFLICT',
    message: () => 'the cluster has the maximum number of members: remove one first',
  },
  LAGGING: {
    code: 'LAGGING',
    message: (id) =>
      `${id} lacks committed entries or service files, has a full disk, or is unreachable: wait until it has caught up`,
  },
  LAST_VOTER: {
    code: 'LAST_VOTER',
    message: (id) => `${id} is the last voter and cannot be removed`,
  },
  QUORUM_AT_RISK: {
    code: 'QUORUM_AT_RISK',
    message: () => 'a majority of the remaining voters would be unreachable: bring them back first',
  },
};

function refusal(reason: Reason, id: string): OrionError {
  const { code, message } = refusals[reason];
  return new OrionError(code, message(id));
}
