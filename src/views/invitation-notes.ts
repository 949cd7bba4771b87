// What an admin should know about a new invitation link.

import type { InvitationLink } from '../protocol/api/tokens.ts';
import { timeText } from './time.ts';

/** `origins`: the addresses of the dashboard that other devices can reach. */
export function invitationNotes(
  name: string,
  { created, expiresAt }: InvitationLink,
  origins: readonly string[],
): readonly string[] {
  return [
    `Anyone with this link can log in as ${name}, once, until ${timeText(expiresAt)}.`,
    created
      ? []
      : `${name} was invited before, so this link logs in another device. An unused earlier link no longer works.`,
    origins.length > 0
      ? []
      : 'The link works only on this machine: the peers have only loopback addresses, and no route has `dashboard: true`.',
  ].flat();
}
