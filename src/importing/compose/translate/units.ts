// Compose's durations and sizes.

import { durationMs } from '../../../lib/duration.ts';
import type { Field } from '../load/field.ts';

/** Parses a duration such as `1m30s` or `500ms`. */
export function secondsOf(field: Field): number {
  const text = field.text();
  const ms = text === '0' ? 0 : durationMs(text);
  if (ms === undefined)
    throw field.error(`"${text}" is not a duration: write it with a unit, such as 30s or 1m30s`);
  return ms / 1_000;
}

/** Parses a size such as `512m` or `1.5GB`. All units are binary. */
export function parseBytes(field: Field): number {
  const [, count, unit] = /^(-1|\d+(?:\.\d*)?) ?(?:([kmgt])i?)?b?$/i.exec(field.text()) ?? [];
  if (count === undefined) throw field.error(`"${field.text()}" is not a size: write 512m or 2g`);
  return Math.floor(
    Number(count) * 1024 ** (unit === undefined ? 0 : 'kmgt'.indexOf(unit.toLowerCase()) + 1),
  );
}

/** As a manifest has it; undefined for a size that stands for no limit. */
export function sizeOf(field: Field | undefined): string | number | undefined {
  const bytes = field === undefined ? 0 : parseBytes(field);
  if (bytes <= 0) return undefined;
  const power = [3, 2, 1].find((one) => bytes % 1024 ** one === 0);
  return power === undefined ? bytes : `${bytes / 1024 ** power}${'KMG'.charAt(power - 1)}i`;
}
