// The note in the log entry of a member change: who requested the change. When the entry is applied, the state derives from it the
// operation that the audit log shows.
//
// T1. Exactly the committed changes have an operation, since the note is part of the entry.
// T2. All peers read the same from a note: all of them ignore one that is malformed.

import type { Member, Membership } from '../../../../raft/types.ts';
import { assert } from '../../../lib/assert.ts';
import { limits } from '../../../lib/limits.ts';
import type { Origin } from '../../../model/command.ts';
import type { MemberNames } from '../../../model/records.ts';
import { byCodeUnits } from '../../state/row.ts';

assert(
  (limits.operationPathCharsMax + limits.operationAgentCharsMax) * 6 < limits.memberNoteCharsMax,
  'a note holds a path and a User-Agent, each character of them escaped',
);

export interface MemberNote {
  readonly origin: Origin;
  /** The HTTP status of the response. */
  readonly status: 200 | 202;
}

export function encodeNote(note: MemberNote): string {
  const text = JSON.stringify(note);
  assert(text.length <= limits.memberNoteCharsMax, 'the texts of an origin are bounded');
  return text;
}

/** Returns undefined for a malformed note, which all peers ignore alike (T2). */
export function decodeNote(text: string): MemberNote | undefined {
  try {
    const { origin, status } = JSON.parse(text) as Partial<MemberNote>;
    const isNote = typeof origin?.operation === 'string' && (status === 200 || status === 202);
    return isNote ? { origin, status } : undefined;
  } catch {
    return undefined;
  }
}

/** Sorted by code unit. A name appears twice while its peer's disk is being replaced. */
export function namesOf({ voters, learners }: Membership): MemberNames {
  return { learners: sortedNames(learners), voters: sortedNames(voters) };
}

const sortedNames = (members: readonly Member[]): readonly string[] =>
  members.map(({ peerId }) => peerId as string).sort(byCodeUnits);
