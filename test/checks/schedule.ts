// Runs jobs side by side within a number of slots.

/** Starts `jobs` strictly in order, each as soon as enough slots are free, so that a large job cannot starve. */
export async function schedule<Job>(
  jobs: readonly Job[],
  slotsMax: number,
  slotsOf: (job: Job) => number,
  run: (job: Job) => Promise<void>,
): Promise<void> {
  const running = new Set<Promise<void>>();
  let free = slotsMax;
  for (const job of jobs) {
    const slots = slotsOf(job);
    while (free < slots && running.size > 0) await Promise.race(running);
    free -= slots;
    const done: Promise<void> = run(job).finally(() => {
      free += slots;
      running.delete(done);
    });
    running.add(done);
  }
  await Promise.all(running);
}
