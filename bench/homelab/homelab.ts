// A full homelab under orion, next to the same files under Compose. This file gives phases-main.ts a network, mounts and processes
// of its own, so that everything ends with it, and then removes its cgroups and files.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { hasDocker } from '../../test/apps/docker.ts';
import { buildOf, isRelease, releasedCommits } from '../../test/released/build.ts';
import { machinesIn } from './machine.ts';

export async function benchHomelab(args: readonly string[]): Promise<void> {
  if (process.getuid?.() !== 0 || !hasDocker)
    throw new Error('this benchmark needs root, and `.ci/install compose docker podman`');
  // The build of a release may need the host's network.
  const { release } = parseArgs({ args, options: { release: { type: 'string' } }, strict: false }).values;
  if (typeof release === 'string' && isRelease(release)) await buildOf(releasedCommits[release]);
  const directory = mkdtempSync(join(tmpdir(), 'orion-homelab-'));
  const isolation = '--pdeathsig KILL unshare --net --mount --pid --fork --kill-child --mount-proc'.split(
    ' ',
  );
  const phases = [process.execPath, join(import.meta.dirname, 'phases-main.js'), directory, ...args];
  const child = spawn('setpriv', [...isolation, ...phases], { stdio: 'inherit' });
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => child.kill('SIGKILL'));
  await once(child, 'exit');
  process.exitCode = child.exitCode ?? 1;
  const machines = Object.values(machinesIn(directory)).flat();
  await Promise.all(machines.map(({ cgroup }) => cgroup.remove()));
  if (child.exitCode === 1) process.stderr.write(`The logs and disks of the machines are in ${directory}.\n`);
  else rmSync(directory, { recursive: true });
}
