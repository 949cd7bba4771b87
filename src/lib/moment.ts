// Parses a point in time, relative or absolute.

import { durationMs } from './duration.ts';
import { OrionError } from './errors.ts';

const rfc3339 = /^\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d(\.\d{1,9})?)?(Z|[+-]\d\d:\d\d)$/i;

/** In milliseconds since 1970. Throws MALFORMED. */
export function parseMoment(text: string, what: string, nowMs: number): number {
  const ago = durationMs(text);
  const timeMs =
    ago === undefined && rfc3339.test(text) ? Date.parse(text) : Math.floor(nowMs - (ago ?? Number.NaN));
  if (timeMs >= 0) return timeMs;
  const message = `"${what}" must be an age such as 30s, 10m, 2h or 7d, or a time such as 2026-01-31T14:30:00Z, not "${text}".`;
  throw new OrionError('MALFORMED', message);
}

/** Adds what `parseMoment` needs to a time of this machine's zone: `14:30` (today), `2026-01-31`, `2026-01-31 14:30`. Other texts stay. */
export function withZone(text: string, now: Date): string {
  const match = /^(\d{4}-\d\d-\d\d)?(?:(?:^|[ T])(\d\d:\d\d(?::\d\d)?))?$/.exec(text);
  if (text === '' || match === null) return text;
  const [, date, time = '00:00'] = match;
  const [hours = 0, minutes = 0, seconds = 0] = time.split(':').map(Number);
  const local = date === undefined ? new Date(now) : new Date(`${date}T00:00:00`);
  local.setHours(hours, minutes, seconds, 0);
  return hours > 23 || minutes > 59 || seconds > 59 || Number.isNaN(local.getTime())
    ? text
    : local.toISOString();
}
