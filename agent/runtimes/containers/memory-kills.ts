// Detects OOM kills of containers from the kernel's counter, since not every engine reports them (Podman on cgroup v1 does not).

import { readOr } from '../../../src/platform/process/proc-files.ts';

/** The machine's OOM kills since boot, or 0 if the kernel does not report them. */
export const memoryKills = (): number => Number(/^oom_kill (\d+)$/m.exec(readOr('/proc/vmstat'))?.[1] ?? 0);
