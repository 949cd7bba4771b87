// The voters, and the value that a quorum of them has reached. All majority decisions of Raft use this file: votes, the commit index,
// heartbeat rounds and the times at which they were sent. In a joint configuration (§4.3) the lower value of both voter sets counts;
// only this file knows of that.
// Q1. Any two quorums of one configuration share a voter, and so do quorums of two configurations joined by a joint one.
// Q2. Learners and non-members are never counted.

import { assert, present } from '../src/lib/assert.ts';
import type { Member, Membership, StoreId } from './types.ts';

export type Tally = 'won' | 'lost' | 'open';

export class Quorum {
  /** One set of voters, or the two of a joint configuration. */
  #sets: readonly (readonly StoreId[])[] = [];
  #voters: readonly StoreId[] = [];

  constructor(membership: Pick<Membership, 'voters' | 'outgoing'>) {
    this.adopt(membership);
  }

  /** Switches to these voters. */
  adopt({ voters, outgoing }: Pick<Membership, 'voters' | 'outgoing'>): void {
    assert(voters.length > 0, 'there are voters');
    this.#sets = outgoing.length === 0 ? [idsOf(voters)] : [idsOf(voters), idsOf(outgoing)];
    this.#voters = [...new Set(this.#sets.flat())];
  }

  /** The voters of both sets. */
  get voters(): readonly StoreId[] {
    return this.#voters;
  }

  /** Whether the store is a voter. */
  has(storeId: StoreId): boolean {
    return this.#voters.includes(storeId);
  }

  /** The highest number that a quorum has reached, where voter v has reached `valueOf(v)`. */
  reached(valueOf: (voter: StoreId) => number): number {
    let lowest = Number.POSITIVE_INFINITY;
    for (const set of this.#sets) lowest = Math.min(lowest, reachedBy(set, valueOf));
    return lowest;
  }

  /** The result of an election so far. Votes of non-voters are ignored. */
  tally(votes: ReadonlyMap<StoreId, boolean>): Tally {
    const granted = this.reached((voter) => (votes.get(voter) === true ? 1 : 0)) === 1;
    if (granted) return 'won';
    const possible = this.reached((voter) => (votes.get(voter) === false ? 0 : 1)) === 1;
    return possible ? 'open' : 'lost';
  }
}

function idsOf(members: readonly Member[]): readonly StoreId[] {
  const ids = members.map((member) => member.storeId);
  assert(new Set(ids).size === ids.length, 'each votes once');
  return ids;
}

/** Counts instead of sorting: there are few voters, and V8 allocates a kilobyte for each sort. */
function reachedBy(voters: readonly StoreId[], valueOf: (voter: StoreId) => number): number {
  const values = voters.map(valueOf);
  const majority = Math.floor(voters.length / 2) + 1;
  let highest: number | undefined;
  for (const value of values) {
    let count = 0;
    for (const other of values) if (other >= value) count += 1;
    if (count >= majority && (highest === undefined || value > highest)) highest = value;
  }
  return present(highest, 'a majority is not larger than the voters');
}
