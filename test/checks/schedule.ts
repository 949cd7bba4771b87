// Decides when each suite of the runner's queue starts.

import type { Suite } from './suite.ts';

type Job = Pick<Suite, 'cores' | 'lock'>;

/**
 * Whenever a job ends, starts the first ones in the queue that fit: their cores are free, and no running job has their lock. A job that
 * needs more than the machine has runs alone.
 */
export async function schedule<One extends Job>(
  jobs: readonly One[],
  coresMax: number,
  run: (job: One) => Promise<void>,
): Promise<void> {
  const queue = [...jobs];
  const running = new Map<Promise<void>, Job>();
  const fits = (job: Job): boolean => {
    const others = [...running.values()];
    const cores = others.reduce((sum, other) => sum + other.cores, job.cores);
    const isLocked = job.lock !== undefined && others.some(({ lock }) => lock === job.lock);
    return others.length === 0 || (cores <= coresMax && !isLocked);
  };
  while (queue.length > 0 || running.size > 0) {
    const job = queue.find(fits);
    if (job === undefined) {
      await Promise.race(running.keys());
      continue;
    }
    queue.splice(queue.indexOf(job), 1);
    const done: Promise<void> = run(job).finally(() => void running.delete(done));
    running.set(done, job);
  }
}

/**
 * The order in which no core idles for long at the end: the largest suites first, since small ones fill the gaps, then those that
 * wait for a lock, and then the longest.
 */
export function packed(suites: readonly Suite[], secondsOf: (suite: Suite) => number): Suite[] {
  const keysOf = (suite: Suite): number[] => [
    suite.cores,
    Number(suite.lock !== undefined),
    secondsOf(suite),
  ];
  return suites.toSorted((a, b) => {
    const [ofA, ofB] = [keysOf(a), keysOf(b)];
    const at = ofA.findIndex((key, index) => key !== ofB[index]);
    return (ofB[at] ?? 0) - (ofA[at] ?? 0);
  });
}
