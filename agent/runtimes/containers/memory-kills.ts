// Detects OOM kills of containers from the kernel's counter, since not every engine reports them (Podman on cgroup v1 does not).

import * as fs from 'node:fs';

/** The machine's OOM kills since boot, or 0 if the kernel does not report them. */
export function memoryKills(): number {
  try {
    return Number(/^oom_kill (\d+)$/m.exec(fs.readFileSync('/proc/vmstat', 'latin1'))?.[1] ?? 0);
  } catch {
    return 0;
  }
}
