// Checks that the cluster makes progress. The bounds tell "stuck" from "slow" even on a busy machine; the report has the measured times.

import { type History, longestGapMs, only, seconds } from '../history.ts';

export interface Bounds {
  /** Without an acknowledged write, during a fault that leaves a majority. */
  readonly outageMs: number;
  /** For each wait after healing: for a change to complete, for a healthy cluster, for the exact spec. */
  readonly recoveryMs: number;
}

export const defaultBounds: Bounds = { outageMs: 60_000, recoveryMs: 180_000 };

export function availability(history: History, { outageMs }: Bounds): string[] {
  const writes = only(history, 'add');
  return only(history, 'fault').flatMap((fault) => {
    const gapMs = longestGapMs(writes, fault);
    return fault.isTolerable && gapMs > outageMs
      ? [`no write for ${seconds(gapMs)} during ${fault.name}`]
      : [];
  });
}

export const recovery = (history: History): string[] => [
  ...only(history, 'recovery').flatMap(({ name, problem }) =>
    problem === undefined ? [] : [`after ${name}: ${problem}`],
  ),
  ...only(history, 'aborted').map(({ text }) => `the run ended early: ${text}`),
];
