// Ends a dashboard session or consumes a login link (src/model/security/sessions.ts). Only one request per
// link succeeds.

import type { ApplyResult } from '../../../model/command.ts';
import { hasEnded } from '../../../model/security/sessions.ts';
import { stateLimits } from '../limits.ts';
import type { Overlay } from '../overlay.ts';
import { type CommandOf, refused } from './validate.ts';

export function endSession(overlay: Overlay, { token, session }: CommandOf<'session.end'>): ApplyResult {
  const { security, timeMs } = overlay;
  const before = security.endedSessions(token);
  if (overlay.get('token', token) === undefined || session.endsMs <= timeMs || hasEnded(session, before))
    return refused('CONFLICT', ['session-ended']);
  const sessions = [...(before?.sessions ?? []), session]
    .filter(({ endsMs }) => endsMs > timeMs)
    .toSorted((a, b) => a.startedMs - b.startedMs);
  const dropped = sessions.length > stateLimits.endedSessionsMax ? sessions.shift() : undefined;
  const startedUpToMs = dropped?.startedMs ?? before?.startedUpToMs ?? 0;
  security.put({ kind: 'EndedSessions', token, sessions, startedUpToMs });
  return { kind: 'done' };
}
