// Decodes an entry of the log for the state.

import type { Configuration, Entry } from '../../../raft/types.ts';
import { present, unreachable } from '../../lib/assert.ts';
import type { Applicable } from '../state/state.ts';
import { decodeNote, namesOf } from './membership/member-note.ts';
import type { CommandCodec } from './ports.ts';

/** `configuration`: the one before the entry. Throws FORMAT_TOO_NEW for an unknown command. */
export function toApplicable(
  { index, term, time, payload }: Entry,
  configuration: Configuration | undefined,
  codec: CommandCodec,
): Applicable {
  switch (payload.kind) {
    case 'noop':
      return { index, term, time, payload };
    case 'configuration':
      return { index, term, time, payload: changeOf(payload, present(configuration, 'genesis comes first')) };
    case 'genesis': {
      const { clusterId, level } = payload.genesis;
      return { index, term, time, payload: { kind: 'genesis', clusterId, level } };
    }
    case 'command':
      return { index, term, time, payload: { kind: 'command', command: codec.decode(payload.data) } };
    default:
      return unreachable(payload);
  }
}

/** Membership lives only in the log: the state counts the entry, and records its requester. */
function changeOf(
  { membership, note }: Extract<Entry['payload'], { kind: 'configuration' }>,
  before: Configuration,
): Applicable['payload'] {
  const asked = note === undefined ? undefined : decodeNote(note);
  if (asked === undefined) return { kind: 'noop' };
  const members = { after: namesOf(membership), before: namesOf(before) };
  return { kind: 'members', origin: asked.origin, outcome: { code: 'OK', status: asked.status, members } };
}
