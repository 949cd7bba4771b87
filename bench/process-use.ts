// What a running process uses of the machine, as Linux reports it.

import { readdirSync, readFileSync } from 'node:fs';

/** `VmRSS`: resident now. `VmHWM`: the most that was ever resident. */
export function memoryMiB(pid: number, field: 'VmRSS' | 'VmHWM' = 'VmRSS'): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  return Number(new RegExp(String.raw`^${field}:\s+(\d+)`, 'm').exec(status)?.[1]) / 1_024;
}

/** Of all threads that the process has now: the time on a core, that of the main thread alone, and how often they got one. */
export function processorUse(pid: number): Readonly<Record<'ms' | 'mainMs' | 'wakeUps', number>> {
  let [ms, mainMs, wakeUps] = [0, 0, 0];
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    const [ns, , slices] = readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8').split(' ');
    ms += Number(ns) / 1e6;
    if (Number(thread) === pid) mainMs = Number(ns) / 1e6;
    wakeUps += Number(slices);
  }
  return { ms, mainMs, wakeUps };
}

/** System calls that read or write: files, sockets, and wake-ups of the event loop. */
export function readsAndWrites(pid: number): number {
  const [, reads, writes] = /syscr: (\d+)\nsyscw: (\d+)/.exec(readFileSync(`/proc/${pid}/io`, 'utf8')) ?? [];
  return Number(reads) + Number(writes);
}
