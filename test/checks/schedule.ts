// Runs jobs side by side within a number of slots.

/** Starts `jobs` strictly in order, each as soon as enough slots are free, so that a large job cannot starve. */
export async function schedule<Job>(
  jobs: readonly Job[],
  slotsMax: number,
  slotsOf: (job: Job) => number,
  run: (job: Job) => Promise<void>,
): Promise<void> {
  const running = new Map<Promise<void>, number>();
  const slotsInUse = (): number => [...running.values()].reduce((sum, slots) => sum + slots, 0);
  for (const job of jobs) {
    while (running.size > 0 && slotsInUse() + slotsOf(job) > slotsMax) await Promise.race(running.keys());
    const done: Promise<void> = run(job).finally(() => void running.delete(done));
    running.set(done, slotsOf(job));
  }
  await Promise.all(running.keys());
}
