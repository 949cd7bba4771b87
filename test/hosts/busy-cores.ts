// Keeps every core busy. It only fills idle cores, so it takes little from suites that run at the same time.

import { cpus } from 'node:os';
import { Worker } from 'node:worker_threads';

const checkMs = 1_000;
const spin = 'for (const end = Date.now() + 30_000; Date.now() < end; );';

/** Returns a function that gives the average number of idle cores since its last call. */
function idleMeter(): () => number {
  const read = () => ({
    atMs: performance.now(),
    idleMs: cpus().reduce((sum, { times }) => sum + times.idle, 0),
  });
  let last = read();
  return () => {
    const before = last;
    last = read();
    return (last.idleMs - before.idleMs) / (last.atMs - before.atMs);
  };
}

/** Resolves with the CPU utilization during `action`, in percent. */
export async function withBusyCores(action: () => Promise<void>): Promise<number> {
  const [recent, overall] = [idleMeter(), idleMeter()];
  const spinners = new Set<Worker>();
  const timer = setInterval(() => {
    for (let idle = Math.round(recent()); idle > 0; idle -= 1) {
      const spinner: Worker = new Worker(spin, { eval: true }).once('exit', () => spinners.delete(spinner));
      spinners.add(spinner);
    }
  }, checkMs);
  try {
    await action();
    return Math.round(100 * (1 - overall() / cpus().length));
  } finally {
    clearInterval(timer);
    await Promise.all([...spinners].map((spinner) => spinner.terminate()));
  }
}
