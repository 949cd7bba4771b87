// Decides when the text of a firing incident is rewritten. A measurement that merely fluctuates must not cause writes.

import { same } from '../../server/state/same.ts';
import { alertLimits } from './limits.ts';
import type { OpenIncident } from './schema.ts';

/** Digits within a name belong to that name. */
const numberPattern = /(?<= )\d+(?:\.\d+)?/g;

/** How long `stored` must stay outdated before `present` replaces it. Undefined if it is current. */
export function refreshDelayMs(
  stored: OpenIncident,
  present: OpenIncident,
  nowMs: number,
): number | undefined {
  const { refreshMs, refreshAgeShare, hoverMs } = alertLimits;
  const before = partsOf(stored.summary);
  const after = partsOf(present.summary);
  if (!same(stored.affected, present.affected) || !same(before.words, after.words)) return refreshMs;
  if (before.numbers.every((number, at) => isClose(number, after.numbers[at]))) return undefined;
  const ageMs = nowMs - Date.parse(stored.since);
  return Math.max(refreshMs, Math.min(ageMs * refreshAgeShare, hoverMs));
}

const isClose = (a: number, b = a): boolean => Math.abs(a - b) <= a * alertLimits.hoverShare;

const partsOf = (summary: string): { readonly words: string[]; readonly numbers: number[] } => ({
  words: summary.split(numberPattern),
  numbers: summary.match(numberPattern)?.map(Number) ?? [],
});
