// Adds up the CPU time of a process and of all that it starts.
// The kernel credits a process with the time of the children that it has waited for. Those that die with their PID namespace, as in a
// pulled plug, are credited to none. So the meter samples the whole tree, and keeps each increase.

import { readdirSync, readFileSync } from 'node:fs';

/** USER_HZ, the unit of the times in /proc. */
const ticksPerSecond = 100;
const sampleMs = 2_000;

interface Usage {
  readonly pid: number;
  readonly parent: number;
  readonly ticks: number;
}

function usageOf(pid: number): Usage[] {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    // utime, stime, cutime and cstime
    const ticks = fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0);
    return [{ pid, parent: Number(fields[1]), ticks }];
  } catch {
    return []; // It has exited.
  }
}

function ticksOfTree(root: number): number {
  const all = readdirSync('/proc').map(Number).filter(Number.isInteger).flatMap(usageOf);
  const tree = all.filter(({ pid }) => pid === root);
  for (const { pid } of tree) tree.push(...all.filter(({ parent }) => parent === pid));
  return tree.reduce((sum, { ticks }) => sum + ticks, 0);
}

/** Starts to measure. The returned function stops, and gives the CPU seconds. `root` must still run then. */
export function meterCpu(root: number): () => number {
  let [total, last] = [0, 0];
  const sample = (): void => {
    const ticks = ticksOfTree(root);
    total += Math.max(0, ticks - last);
    last = ticks;
  };
  const timer = setInterval(sample, sampleMs);
  return () => {
    clearInterval(timer);
    sample();
    return total / ticksPerSecond;
  };
}
