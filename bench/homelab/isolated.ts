// Gives a program that starts machines a network, mounts and processes of its own, so that everything ends with it, and then removes
// their cgroups and files.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { machinesIn } from './machine.ts';

/** Runs the command behind it in the namespaces of the program. */
export const entranceOf = (directory: string): string => join(directory, 'enter');

/** `program` gets the directory for `machinesIn` before `args`. Its exit status becomes that of this process. */
export async function runIsolated(program: string, args: readonly string[]): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'orion-homelab-'));
  const isolation = '--pdeathsig KILL unshare --net --mount --pid --fork --kill-child --mount-proc'.split(
    ' ',
  );
  const command = [process.execPath, program, directory, ...args];
  const child = spawn('setpriv', [...isolation, ...command], { stdio: 'inherit' });
  const enter = `exec nsenter --target ${child.pid} --net --mount --pid=/proc/${child.pid}/ns/pid_for_children "$@"`;
  writeFileSync(entranceOf(directory), `#!/bin/sh\n${enter}\n`, { mode: 0o700 });
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => child.kill('SIGKILL'));
  await once(child, 'exit');
  process.exitCode = child.exitCode ?? 1;
  const machines = Object.values(machinesIn(directory)).flat();
  await Promise.all(machines.map(({ cgroup }) => cgroup.remove()));
  if (child.exitCode === 1) process.stderr.write(`The logs and disks of the machines are in ${directory}.\n`);
  else rmSync(directory, { recursive: true });
}
