// Limits the steps of BuildKit, which ignores the limits of a build, but gives each step a cgroup of its own.
// Why not a parent cgroup with the limits: if the engine could not use it, every build would fail.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readOr } from '../../runtimes/process/process-table.ts';
import { buildLimits } from '../limits.ts';

/** A line of /proc/PID/cgroup that ends with the id of a step, as Docker's cgroupfs and systemd drivers write it. */
const stepGroup = /^\d+:([^:\n]*):(\/(?:.*\/)?(?:buildkit\/|[^/\n]*:docker:)[\da-z]{25})$/gm;

/** Limits the step that `pid` belongs to. Returns whether it has the memory limit, which needs root. */
export function limitStep(pid: number, memoryBytes: number): boolean {
  let isLimited = false;
  for (const [, controllers = '', path = ''] of readOr(`/proc/${pid}/cgroup`).matchAll(stepGroup)) {
    const set = (file: string, value: number): boolean => {
      try {
        writeFileSync(join('/sys/fs/cgroup', controllers, path, file), String(value), { flag: 'r+' });
        return true;
      } catch (error) {
        // If the step already uses more, version 2 kills it, and version 1 refuses the limit.
        return (error as NodeJS.ErrnoException).code === 'EBUSY' && process.kill(pid, 'SIGKILL');
      }
    };
    const isVersion2 = controllers === '';
    if (isVersion2) set('cpu.weight', buildLimits.cpuWeight);
    else set('cpu.shares', buildLimits.cpuShares);
    if (set(isVersion2 ? 'memory.max' : 'memory.limit_in_bytes', memoryBytes)) isLimited = true;
  }
  return isLimited;
}
