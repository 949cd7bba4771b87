// Membership rules: which changes are allowed, and the membership that results (§4). Pure functions;
// member-changes.ts decides when an entry is appended.
// J1. Voters change only through joint consensus, which needs a majority of both the old and the new set
//     (§4.3).
// J2. A new member starts as a learner, and becomes a voter only once it has caught up (§4.2.1).
// J3. A removed store never rejoins: its disk may lack its earlier votes and acknowledgements.
// J4. A change is rejected if its own voters could not commit it, because it could never complete.
// J5. An address change keeps the set of voters, so any two quorums still overlap without joint consensus.

import { assert, unreachable } from '../src/lib/assert.ts';
import { Quorum } from './quorum.ts';
import type {
  ChangeRefusal,
  Configuration,
  Learner,
  Member,
  MemberChange,
  Membership,
  Place,
  StoreId,
} from './types.ts';

/** Members of one cluster, learners included. */
const membersMax = 32;
/** Removed stores that a membership remembers; the oldest is forgotten first. */
export const removedMax = 64;

/** What the leader knows of a member. */
export interface MemberFacts {
  /** It is reachable, and has the entries committed a heartbeat ago and all other data that a voter needs. */
  isCaughtUp(storeId: StoreId): boolean;
  /** It responded within an election timeout, is not impaired, and has disk space. */
  isHeard(storeId: StoreId): boolean;
}

export type Verdict =
  | { readonly kind: 'allowed'; readonly membership: Membership }
  | { readonly kind: 'refused'; readonly reason: ChangeRefusal };

/** Every member once; for a voter in both sets, the newer record. */
export function membersOf({ voters, outgoing, learners }: Membership): readonly Member[] {
  const staying = new Set(voters.map((voter) => voter.storeId));
  return [...voters, ...outgoing.filter(({ storeId }) => !staying.has(storeId)), ...learners];
}

export const isJoint = (membership: Membership): boolean => membership.outgoing.length > 0;

/** Applies `change` to a configuration that is committed and not joint. */
export function validateChange(from: Configuration, change: MemberChange, facts: MemberFacts): Verdict {
  assert(!isJoint(from), 'one change at a time');
  switch (change.kind) {
    case 'add':
      return validateAdd(from, { ...change.member, wants: change.wants, replaces: undefined });
    case 'replace':
      return validateReplace(from, change);
    case 'promote':
      return validatePromote(from, change.storeId, facts);
    case 'remove':
      return validateRemove(from, change.storeId, facts);
    case 'readdress':
      return validateReaddress(from, change.places);
    default:
      return unreachable(change);
  }
}

/** The learner that the leader should promote by itself now (J2). */
export function nextToPromote(from: Configuration, facts: MemberFacts): Verdict | undefined {
  const next = from.learners.find(
    (learner) => learner.wants === 'voter' && facts.isCaughtUp(learner.storeId),
  );
  return next === undefined ? undefined : validatePromote(from, next.storeId, facts);
}

/** Leaves joint consensus. Outgoing voters that do not remain members are removed permanently (J3). */
export function leaveJoint(from: Configuration): Membership {
  assert(isJoint(from), 'there is something to leave');
  const { voters, outgoing, learners, removed } = from;
  const after: Membership = { voters, outgoing: [], learners, removed };
  const staying = new Set(membersOf(after).map((member) => member.storeId));
  const gone = outgoing.map((member) => member.storeId).filter((storeId) => !staying.has(storeId));
  return { ...after, removed: remember(removed, gone) };
}

/** Names are unique, except that a replacement shares its name with the voter that it will replace. */
function validateAdd(from: Configuration, learner: Learner): Verdict {
  const { storeId, peerId, replaces } = learner;
  const members = membersOf(from);
  const others = members.filter((member) => member.storeId !== replaces);
  if (from.removed.includes(storeId)) return refused('REMOVED');
  if (members.some((member) => member.storeId === storeId)) return refused('ALREADY_MEMBER');
  if (others.some((member) => member.peerId === peerId)) return refused('ALREADY_MEMBER');
  if (others.length >= membersMax) return refused('TOO_MANY_MEMBERS');
  return allowed({ ...membershipOf(from), learners: [...from.learners, learner] });
}

/** A learner is replaced immediately; a voter keeps its vote until its replacement has caught up. */
function validateReplace(from: Configuration, change: MemberChange & { readonly kind: 'replace' }): Verdict {
  const { old, member } = change;
  const learner = from.learners.find(({ storeId }) => storeId === old);
  if (learner !== undefined) {
    const others = withoutLearners(from, [old]);
    return validateAdd(others, { ...member, wants: learner.wants, replaces: learner.replaces });
  }
  if (!from.voters.some(({ storeId }) => storeId === old)) return refused('UNKNOWN_MEMBER');
  const earlier = from.learners.filter(({ replaces }) => replaces === old).map(({ storeId }) => storeId);
  return validateAdd(withoutLearners(from, earlier), { ...member, wants: 'voter', replaces: old });
}

function validatePromote(from: Configuration, storeId: StoreId, facts: MemberFacts): Verdict {
  if (from.voters.some((voter) => voter.storeId === storeId)) return refused('ALREADY_MEMBER');
  const learner = from.learners.find((candidate) => candidate.storeId === storeId);
  if (learner === undefined) return refused('UNKNOWN_MEMBER');
  if (!facts.isCaughtUp(storeId)) return refused('LAGGING');
  const { peerId, api, raft, replaces } = learner;
  const voters = [
    ...from.voters.filter((voter) => voter.storeId !== replaces),
    { storeId, peerId, api, raft },
  ].sort(byStoreId);
  const learners = from.learners.filter((other) => other !== learner);
  return validateVoters({ ...membershipOf(from), voters, outgoing: from.voters, learners }, facts);
}

function validateRemove(from: Configuration, storeId: StoreId, facts: MemberFacts): Verdict {
  if (from.learners.some((learner) => learner.storeId === storeId)) {
    return allowed(membershipOf(withoutLearners(from, [storeId])));
  }
  const voters = from.voters.filter((voter) => voter.storeId !== storeId);
  if (voters.length === from.voters.length) return refused('UNKNOWN_MEMBER');
  if (voters.length === 0) return refused('LAST_VOTER');
  return validateVoters({ ...membershipOf(from), voters, outgoing: from.voters }, facts);
}

/** An address change keeps the set of voters, so it needs no joint consensus (J5). */
function validateReaddress(from: Configuration, places: readonly Place[]): Verdict {
  const members = new Set(membersOf(from).map(({ storeId }) => storeId));
  if (places.some(({ storeId }) => !members.has(storeId))) return refused('UNKNOWN_MEMBER');
  const moved = <M extends Member>(member: M): M => {
    const place = places.find(({ storeId }) => storeId === member.storeId);
    return place === undefined ? member : { ...member, api: place.api, raft: place.raft };
  };
  const [voters, learners] = [from.voters.map(moved), from.learners.map(moved)];
  return allowed({ ...membershipOf(from), voters, learners });
}

/** Refuses a change that its own voters could not commit (J4). */
function validateVoters(joint: Membership, facts: MemberFacts): Verdict {
  const heard = new Quorum({ voters: joint.voters, outgoing: [] });
  const isReached = heard.reached((voter) => (facts.isHeard(voter) ? 1 : 0)) === 1;
  return isReached ? allowed(joint) : refused('QUORUM_AT_RISK');
}

function withoutLearners(from: Configuration, gone: readonly StoreId[]): Configuration {
  const learners = from.learners.filter((learner) => !gone.includes(learner.storeId));
  return { ...from, learners, removed: remember(from.removed, gone) };
}

function membershipOf({ voters, outgoing, learners, removed }: Configuration): Membership {
  return { voters, outgoing, learners, removed };
}

const remember = (removed: readonly StoreId[], gone: readonly StoreId[]): readonly StoreId[] =>
  [...removed, ...gone].slice(-removedMax);

/** By code units: the order is part of what every peer stores. */
const byStoreId = (a: Member, b: Member): number => (a.storeId < b.storeId ? -1 : 1);

const allowed = (membership: Membership): Verdict => ({ kind: 'allowed', membership });
const refused = (reason: ChangeRefusal): Verdict => ({ kind: 'refused', reason });
