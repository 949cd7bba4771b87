// Parses durations such as `30s`, `5m` and `1h`.

import { OrionError } from './errors.ts';

const unitMs: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 };
/** The longest delay of a timer: 24 days. */
const durationMsMax = 2 ** 31 - 1;

const lifetimeSeconds: Readonly<Record<string, number>> = { m: 60, h: 3_600, d: 86_400, y: 31_536_000 };

/** Seconds of `30m`, `12h`, `90d` or `1y`. */
export function parseLifetime(text: string, what: string): number {
  const [, digits, unit = ''] = /^([1-9]\d{0,5})([mhdy])$/.exec(text) ?? [];
  const seconds = Number(digits) * (lifetimeSeconds[unit] ?? Number.NaN);
  if (digits !== undefined && seconds <= 100 * 31_536_000) return seconds;
  throw new OrionError(
    'USAGE',
    `${what} must be a duration such as 12h, 30d or 1y, up to 100y, not "${text}"`,
  );
}

/** Milliseconds of `30s`, `5m`, `1h`, `500ms`, or of seconds without a unit; at most 24 days. */
export function parseDuration(text: string, what: string): number {
  const [, digits, unit = 's'] = /^(\d{1,9})(ms|s|m|h)?$/.exec(text) ?? [];
  const value = Number(digits) * (unitMs[unit] ?? Number.NaN);
  if (digits !== undefined && value <= durationMsMax) return value;
  throw new OrionError('USAGE', `${what} must be a duration such as 30s, 5m or 1h, not "${text}"`);
}
