// Detects a *collapse*: a volume loses most of its data, as after an accidental deletion. Replication would
// spread that loss, so the holder keeps the data from before it. keeper.ts calls `detectCollapse` for each
// transfer, with the sizes before and after it. Pure.
//
// A loss may span several transfers. So the holder remembers *peaks*: generations after which the volume
// shrank.
//
// Z1. A volume collapses when it has less than half of the bytes or files of a peak, or of the generation
//     before.
// Z2. Each generation that shrinks is covered for an hour by a peak that is at least as large. A peak covers
//     the generations of `spacingMs`, so there are few, and a slightly slower loss may also count as a
//     collapse.

import { MiB } from '../../../src/lib/limits.ts';

export interface TreeSize {
  readonly bytes: number;
  /** All entries other than directories. */
  readonly files: number;
}

/** A measure in which it was no peak is 0. */
export interface Peak extends TreeSize {
  readonly ageMs: number;
}

const measures = ['bytes', 'files'] as const;
/** A smaller volume does not collapse. */
const minimum: TreeSize = { bytes: 10 * MiB, files: 100 };
const windowMs = 3_600_000;
const spacingMs = 900_000;

export const hasExpired = ({ ageMs }: Pick<Peak, 'ageMs'>): boolean => ageMs > windowMs + spacingMs;

export interface CollapseCheck<One extends Peak> {
  /** The peaks from which the volume has collapsed (Z1), oldest first. */
  readonly collapsed: readonly One[];
  /** This transfer alone is a collapse (Z1). */
  readonly isSudden: boolean;
  /** The current generation becomes a peak of this size (Z2). */
  readonly rising: TreeSize | undefined;
  /** The peaks that still matter after the step. */
  readonly staying: readonly One[];
}

/** `peaks`: oldest first. */
export function detectCollapse<One extends Peak>(
  peaks: readonly One[],
  { current, next }: Readonly<Record<'current' | 'next', TreeSize>>,
): CollapseCheck<One> {
  const isHalved = (before: TreeSize, measure: keyof TreeSize): boolean =>
    before[measure] >= minimum[measure] && next[measure] * 2 < before[measure];
  const oldest = new Set(measures.map((measure) => peaks.find((peak) => isHalved(peak, measure))));
  const collapsed = peaks.filter((peak) => oldest.has(peak));
  const isSudden = measures.some((measure) => isHalved(current, measure));
  if (isSudden || collapsed.length > 0) return { collapsed, isSudden, rising: undefined, staying: [] };
  const uncovered = (measure: keyof TreeSize): number => {
    const isCovered = peaks.some((peak) => peak.ageMs < spacingMs && peak[measure] >= current[measure]);
    const shrinks = current[measure] >= minimum[measure] && next[measure] < current[measure];
    return shrinks && !isCovered ? current[measure] : 0;
  };
  const rising = { bytes: uncovered('bytes'), files: uncovered('files') };
  return {
    collapsed,
    isSudden,
    rising: rising.bytes + rising.files > 0 ? rising : undefined,
    staying: peaks.filter((peak) => measures.some((measure) => next[measure] < peak[measure])),
  };
}
