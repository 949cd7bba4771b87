// Finds kills of the machine's OOM killer in the kernel's log. Engines do not tell them from kills at a container's limit, and the
// counters of its cgroup are gone when it has exited.

import { closeSync, constants, openSync, readSync } from 'node:fs';
import { isErrno } from '../../src/lib/errors.ts';

export interface Victim {
  /** Of its main process. */
  readonly pid: number | undefined;
  /** A unique part of the path of its cgroup, such as the id of a container. */
  readonly group?: string;
}

const logLimits = { recordBytesMax: 8_192, recordsMax: 100_000 } as const;

/** False if the log cannot be read, as without root. */
export function wasKilledByMachine(
  { pid, group }: Victim,
  records: Iterable<string> = kernelRecords(),
): boolean {
  for (const record of records) {
    // At the limit of a cgroup, the text begins with "Memory cgroup out of memory".
    if (record.includes(`;Out of memory: Killed process ${pid} `)) return true;
    if (group !== undefined && /,global_oom,task_memcg=([^,]*)/.exec(record)?.[1]?.includes(group))
      return true;
  }
  return false;
}

function* kernelRecords(): Generator<string> {
  let file: number;
  try {
    file = openSync('/dev/kmsg', constants.O_RDONLY | constants.O_NONBLOCK);
  } catch {
    return;
  }
  try {
    const buffer = Buffer.alloc(logLimits.recordBytesMax);
    for (let count = 0; count < logLimits.recordsMax; count += 1) {
      const record = readRecord(file, buffer);
      if (record === undefined) return;
      yield record;
    }
  } finally {
    closeSync(file);
  }
}

/** Each read returns one record. Undefined at the end, and empty for a record that was overwritten. */
function readRecord(file: number, buffer: Buffer): string | undefined {
  try {
    return buffer.toString('latin1', 0, readSync(file, buffer)) || undefined;
  } catch (error) {
    return isErrno(error, 'EPIPE') ? '' : undefined;
  }
}
