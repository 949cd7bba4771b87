// Compares generations. A *generation* is the data of a volume at one moment, identified by the volume's
// epoch and a number that rises within that epoch. Loads without zod.

import type { Generation, Origin } from './status-schema.ts';

export type Numbered = Pick<Generation, 'epoch' | 'number'>;

/** Negative if `a` is older. Clocks of nodes differ, so times never decide. */
export const compareGenerations = (a: Numbered, b: Numbered): number =>
  a.epoch - b.epoch || a.number - b.number;

/** Whether an epoch with `origin` is known to continue `generation`. A directory may be older than its copies, so it proves nothing. */
export const descendsFrom = (origin: Origin | undefined, generation: Numbered): boolean =>
  origin?.kind === 'mirror'
    ? generation.epoch >= origin.since
    : origin?.kind === 'copy' &&
      origin.generation.epoch === generation.epoch &&
      origin.generation.number >= generation.number;
