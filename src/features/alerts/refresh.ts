// Decides whether the text of a firing incident is outdated. A measurement that merely fluctuates must not cause writes.

import { same } from '../../server/state/same.ts';
import { alertLimits } from './limits.ts';
import type { OpenIncident } from './schema.ts';

/** Digits within a name belong to that name. */
const numberPattern = /(?<= )(\d+(?:\.\d+)?)/;

export const isOutdated = (stored: OpenIncident, present: OpenIncident): boolean =>
  !same(stored.affected, present.affected) || !isSimilar(stored.summary, present.summary);

const isClose = (a: number, b: number): boolean => Math.abs(a - b) <= a * alertLimits.hoverShare;

function isSimilar(stored: string, present: string): boolean {
  const before = stored.split(numberPattern);
  const after = present.split(numberPattern);
  // Texts and numbers alternate.
  return (
    before.length === after.length &&
    before.every((part, at) => (at % 2 === 0 ? part === after[at] : isClose(Number(part), Number(after[at]))))
  );
}
