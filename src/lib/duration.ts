// Parses durations such as `30s`, `1m30s` and `7d`.

import { OrionError } from './errors.ts';

const dayMs = 86_400_000;
const unitMs: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 0.001,
  µs: 0.001,
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: dayMs,
  w: 7 * dayMs,
  y: 365 * dayMs,
};

/** The longest delay of a timer: 24 days. */
const timerMsMax = 2 ** 31 - 1;

/** In milliseconds. Undefined unless `text` consists of numbers with units. */
export function durationMs(text: string): number | undefined {
  const parts = [...text.matchAll(/(\d{1,15}(?:\.\d*)?|\.\d+)([nuµm]?s|[mhdwy])/gy)];
  if (text === '' || parts.map(([whole]) => whole).join('') !== text) return undefined;
  return parts.reduce((sum, [, count, unit = '']) => sum + Number(count) * (unitMs[unit] ?? 0), 0);
}

/** In milliseconds, at most 24 days. A number without a unit means seconds. Throws USAGE. */
export function parseDuration(text: string, what: string): number {
  const ms = durationMs(/^\d+$/.test(text) ? `${text}s` : text) ?? Infinity;
  if (ms <= timerMsMax) return Math.round(ms);
  throw new OrionError('USAGE', `${what} must be a duration such as 30s, 5m or 1h, not "${text}"`);
}

/** In seconds, from 1 s to 100 years. Throws USAGE. */
export function parseLifetime(text: string, what: string): number {
  const ms = durationMs(text) ?? 0;
  if (ms >= 1_000 && ms <= 100 * 365 * dayMs) return Math.floor(ms / 1_000);
  throw new OrionError(
    'USAGE',
    `${what} must be a duration such as 12h, 30d or 1y, up to 100y, not "${text}"`,
  );
}
