// The order of a volume's generations. Loads without zod.

import type { Generation } from './status-schema.ts';

type Numbered = Pick<Generation, 'epoch' | 'number'>;

/** Negative if `a` is older. Clocks of nodes differ, so times never decide. */
export const compareGenerations = (a: Numbered, b: Numbered): number =>
  a.epoch - b.epoch || a.number - b.number;
