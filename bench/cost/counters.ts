// What the kernel counts for a process, over all of its threads. Unlike wall time, these figures mean something on a busy machine.

import { readdirSync, readFileSync } from 'node:fs';

export interface Counters {
  /** Processor time, in microseconds. */
  readonly cpuUs: number;
  /** The part of it that the event loop's thread used. */
  readonly mainUs: number;
  /** System calls that read or write: files, sockets, and wake-ups of the event loop. */
  readonly calls: number;
  /** How often one of its threads was given a core. */
  readonly wakeUps: number;
}

export function countersOf(pid: number): Counters {
  const threads = readdirSync(`/proc/${pid}/task`).map((thread) => {
    const [ns = 0, , slices = 0] = readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8')
      .split(' ')
      .map(Number);
    return { isMain: Number(thread) === pid, us: ns / 1_000, slices };
  });
  const calls = readFileSync(`/proc/${pid}/io`, 'utf8').matchAll(/^sysc[rw]: (\d+)$/gm);
  return {
    cpuUs: sum(threads.map(({ us }) => us)),
    mainUs: threads.find(({ isMain }) => isMain)?.us ?? 0,
    calls: sum([...calls].map(([, count]) => Number(count))),
    wakeUps: sum(threads.map(({ slices }) => slices)),
  };
}

/** What was used between two readings, for each of `count` operations. */
export function usedEach(before: Counters, after: Counters, count: number): Counters {
  const each = (key: keyof Counters): number => (after[key] - before[key]) / count;
  return { cpuUs: each('cpuUs'), mainUs: each('mainUs'), calls: each('calls'), wakeUps: each('wakeUps') };
}

export const sum = (values: Iterable<number>): number => [...values].reduce((total, one) => total + one, 0);
