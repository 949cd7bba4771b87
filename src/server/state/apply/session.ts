// Ends a dashboard session or consumes a login link (src/model/security/sessions.ts). Only one request per
// link succeeds.

import type { ApplyResult } from '../../../model/command.ts';
import { oidcLoginMs, oidcUserPrefix } from '../../../model/security/oidc-options.ts';
import { hasEnded } from '../../../model/security/sessions.ts';
import { stateLimits } from '../limits.ts';
import type { Overlay } from '../overlay.ts';
import { type CommandOf, refused } from './validate.ts';

export function endSession(overlay: Overlay, { token, session }: CommandOf<'session.end'>): ApplyResult {
  const { security, timeMs } = overlay;
  const isOfProvider = token.startsWith(oidcUserPrefix);
  const hasOwner = isOfProvider || overlay.get('token', token) !== undefined;
  const before = security.endedSessions(token);
  if (!hasOwner || session.endsMs <= timeMs || hasEnded(session, before))
    return refused('CONFLICT', ['session-ended']);
  const sessions = [...(before?.sessions ?? []), session]
    .filter(({ endsMs }) => endsMs > timeMs)
    .toSorted((a, b) => a.startedMs - b.startedMs);
  const dropped = sessions.length > stateLimits.endedSessionsMax ? sessions.shift() : undefined;
  const startedUpToMs = dropped?.startedMs ?? before?.startedUpToMs ?? 0;
  security.put({ kind: 'EndedSessions', token, sessions, startedUpToMs });
  if (isOfProvider) forgetPastUsers(overlay);
  return { kind: 'done' };
}

/** The row of a token is deleted with it. That of a provider's user is needed only until the sessions in it would have ended. */
function forgetPastUsers({ security, timeMs }: Overlay): void {
  for (const row of security.values()) {
    if (row.kind !== 'EndedSessions' || !row.token.startsWith(oidcUserPrefix)) continue;
    const ends = [row.startedUpToMs + oidcLoginMs, ...row.sessions.map(({ endsMs }) => endsMs)];
    if (Math.max(...ends) <= timeMs) security.delete(row);
  }
}
