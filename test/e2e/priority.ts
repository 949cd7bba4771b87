// CPU priority for the peers of a test cluster.
//
// Several clusters share two cores with builds and containers. A leader that waits half a second for a core is
// replaced, which ends the tunnels and streams of a test that injected no fault.

import { existsSync, writeFileSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';

const nice = -15;

/** `pid` leads its own session. Benchmarks and chaos runs keep the normal priority. */
export function raisePriority(pid: number): void {
  if (process.env['VITEST'] !== undefined) prioritize(pid);
}

/** The same, also outside vitest. */
export function prioritize(pid: number): void {
  try {
    if (getPriority(pid) === nice) return;
    setPriority(pid, nice);
    // With autogroups, Linux first divides the CPU between sessions, and a process's priority counts only within its own.
    const group = `/proc/${pid}/autogroup`;
    if (existsSync(group)) writeFileSync(group, String(nice));
  } catch {
    // It needs CAP_SYS_NICE. Without that, the tests need a machine that is not overloaded.
  }
}
