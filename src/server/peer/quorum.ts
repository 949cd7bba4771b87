// Counts the voters of a configuration for messages and status: how many there are, how many are present, how many are needed.
//
// Q1. In a joint configuration both sets need a majority: the count is that of the set that is nearer to losing it.

import type { Member, Membership } from '../../../raft/types.ts';

export interface QuorumCount {
  readonly need: number;
  readonly have: number;
  readonly voters: number;
}

export function countQuorum(
  { voters, outgoing }: Pick<Membership, 'voters' | 'outgoing'>,
  isPresent: (member: Member) => boolean,
): QuorumCount {
  const count = (set: readonly Member[]): QuorumCount => ({
    need: Math.floor(set.length / 2) + 1,
    have: set.filter(isPresent).length,
    voters: set.length,
  });
  const newer = count(voters);
  if (outgoing.length === 0) return newer;
  const older = count(outgoing);
  return older.have - older.need < newer.have - newer.need ? older : newer; // Q1
}
