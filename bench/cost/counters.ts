// What the kernel counts for a process, over all of its threads. Unlike wall time, these counters are meaningful on a busy machine.

import { processorUse, readsAndWrites } from '../process-use.ts';

export interface Counters {
  /** Processor time, in microseconds. */
  readonly cpuUs: number;
  /** The part of it that the event loop's thread used. */
  readonly mainUs: number;
  readonly calls: number;
  /** How often one of its threads was given a core. */
  readonly wakeUps: number;
}

export function countersOf(pid: number): Counters {
  const { ms, mainMs, wakeUps } = processorUse(pid);
  return { cpuUs: ms * 1_000, mainUs: mainMs * 1_000, calls: readsAndWrites(pid), wakeUps };
}

/** What was used between two readings, for each of `count` operations. */
export function usedEach(before: Counters, after: Counters, count: number): Counters {
  const each = (key: keyof Counters): number => (after[key] - before[key]) / count;
  return { cpuUs: each('cpuUs'), mainUs: each('mainUs'), calls: each('calls'), wakeUps: each('wakeUps') };
}

export const sum = (values: Iterable<number>): number => [...values].reduce((total, one) => total + one, 0);
