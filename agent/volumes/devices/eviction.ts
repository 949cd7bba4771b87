// Kills the processes that use the files of a block device. It reads only /proc, since the device may be
// frozen.
//
// A process with a pending SIGKILL never returns from its system call. So it cannot acknowledge a write that
// succeeds afterwards.

import { readFile, stat } from 'node:fs/promises';
import { namesIn } from '../../../src/platform/fs/directories.ts';
import { readMountTable } from '../../../src/platform/fs/mount-table.ts';
import { readOr } from '../../../src/platform/process/proc-files.ts';
import { trySignal } from '../../../src/platform/process/signals.ts';

/** Repeats until it finds no new process, since those that it has not reached yet may fork. */
export async function killUsersOf(device: string): Promise<void> {
  const { rdev } = await stat(device);
  const number = [(rdev >> 8) & 0xfff, (rdev & 0xff) | ((rdev >> 12) & 0xfff00)];
  const mapping = ` ${number.map((part) => part.toString(16).padStart(2, '0')).join(':')} `;
  const done = new Set([1, process.pid]);
  for (let before = 0; before < done.size;) {
    before = done.size;
    for (const pid of namesIn('/proc').map(Number)) {
      if (Number.isNaN(pid) || done.has(pid) || !(await uses(`/proc/${pid}`, device, mapping))) continue;
      trySignal(pid, 'SIGKILL');
      done.add(pid);
    }
  }
}

async function uses(directory: string, device: string, mapping: string): Promise<boolean> {
  const descriptors = namesIn(`${directory}/fdinfo`);
  if (descriptors.length === 0) return false;
  const mounts = readMountTable(readOr(`${directory}/mountinfo`)).filter(({ source }) => source === device);
  if (mounts.length === 0) return false;
  for (const descriptor of descriptors) {
    const info = readOr(`${directory}/fdinfo/${descriptor}`);
    if (mounts.some(({ id }) => info.includes(`mnt_id:\t${id}\n`))) return true;
  }
  // Only this file can block.
  return (await readFile(`${directory}/maps`, 'latin1').catch(() => '')).includes(mapping);
}
