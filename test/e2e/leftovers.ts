// Finds what a cluster's agents started and did not take along: services outlive everything above them, also a test.
// A service writes to a log file in its agent's directory, so whoever has one open as its output belongs to it.

import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, readlinkSync, rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { proxySocket } from '../../agent/network/proxy-socket.ts';
import { readMountTable } from '../../src/platform/fs/mount-table.ts';
import { until } from './until.ts';

const otherPids = (): number[] =>
  readdirSync('/proc')
    .map(Number)
    .filter((pid) => Number.isInteger(pid) && pid !== process.pid);

const pidsWithFileBelow = (directory: string, descriptors: readonly number[]): number[] =>
  otherPids().filter((pid) => descriptors.some((fd) => linkOf(pid, `fd/${fd}`).startsWith(`${directory}/`)));

/** Pids of processes whose standard output or error is a file below `directory`. Linux only, like all that needs it. */
export const pidsWritingBelow = (directory: string): number[] => pidsWithFileBelow(directory, [1, 2]);

/** Kills an agent's services, and each shim that has not started its service yet: that only reads its script from the directory. */
export function killServicesBelow(directory: string): void {
  for (const pid of pidsWithFileBelow(directory, [0, 1, 2])) killHard(pid);
}

function linkOf(pid: number, link: string): string {
  try {
    return readlinkSync(`/proc/${pid}/${link}`);
  } catch {
    return ''; // gone meanwhile, or not ours to read
  }
}

/** Its own number for a process that is gone. */
function groupOf(pid: number): number {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
    return Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[2]);
  } catch {
    return pid;
  }
}

/** Kills `pid` and its process group, which a service's keeper leads; one that is gone already is fine. */
export function killHard(pid: number): void {
  const group = groupOf(pid);
  for (const target of group === groupOf(process.pid) ? [pid] : [-group, pid]) {
    try {
      process.kill(target, 'SIGKILL');
    } catch {
      // no such process or group any more
    }
  }
}

/** Ends the proxy of the cluster to which the agent of `dataDir` belongs. By itself, it outlives the directories of its agents for some seconds. */
export function killProxy(dataDir: string): void {
  const desired = join(dataDir, 'desired.json');
  if (!existsSync(desired)) return;
  const { clusterId } = JSON.parse(readFileSync(desired, 'utf8')) as { readonly clusterId: string };
  const socket = proxySocket(clusterId, { directory: dataDir });
  for (const pid of otherPids()) {
    // With `--proxy-as`, the socket is in the directory of another user.
    if (argumentsOf(pid).some((argument) => basename(argument) === basename(socket))) killHard(pid);
  }
  for (const name of readdirSync(dirname(socket))) {
    if (name.startsWith(basename(socket))) rmSync(join(dirname(socket), name), { force: true });
  }
}

/**
 * Removes the temporary directory of a finished test. The helpers of a killed agent, such as its copier, may still create files in it.
 * Those that name it or work in it are killed; the others exit once they notice that their agent is gone.
 */
export async function removeTestDirectory(directory: string): Promise<void> {
  const usesIt = (pid: number): boolean =>
    [...argumentsOf(pid), linkOf(pid, 'cwd')].some((path) => `${path}/`.startsWith(`${directory}/`));
  await until(`${directory} is removed`, () => {
    try {
      rmSync(directory, { recursive: true, force: true });
      return true;
    } catch (error) {
      for (const pid of otherPids().filter(usesIt)) process.kill(pid, 'SIGKILL');
      releaseConvertedPaths(directory);
      throw error;
    }
  });
}

/** An agent leaves mounts of volumes at converted paths, and immutable notes below them. */
function releaseConvertedPaths(directory: string): void {
  for (const { point, root } of readMountTable())
    if (point.startsWith(`${directory}/`) && /\/volumes\/[^/]+\/data\b/.test(root))
      spawnSync('umount', ['--lazy', point]);
  spawnSync('chattr', ['-Rf', '-i', directory]);
}

function argumentsOf(pid: number): readonly string[] {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
  } catch {
    return []; // It has ended.
  }
}
