// Whether a container was killed for memory. Not every engine tells (podman with control groups of version 1 does not), but the kernel counts
// the processes that it kills for memory.

import * as fs from 'node:fs';

/** On this machine, since it started; 0 where the kernel does not tell. */
export function memoryKills(): number {
  try {
    return Number(/^oom_kill (\d+)$/m.exec(fs.readFileSync('/proc/vmstat', 'latin1'))?.[1] ?? 0);
  } catch {
    return 0;
  }
}
