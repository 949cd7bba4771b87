// Observes the copier of an agent and the ledger's process through /proc.

import { readdirSync, readFileSync } from 'node:fs';
import type { Daemon } from '../daemon.ts';

function read(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    return ''; // the process has ended, or this machine has no such file
  }
}

/** The fields after the name: state, parent, and so on. */
function statOf(directory: string): string[] {
  const stat = read(`${directory}/stat`);
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
}

/** Only children of the agent count. */
export function copierOf({ program }: Pick<Daemon, 'program'>): number | undefined {
  if (!program.running) return undefined;
  return read(`/proc/${program.pid}/task/${program.pid}/children`)
    .split(' ')
    .map(Number)
    .find((pid) => pid > 0 && read(`/proc/${pid}/cmdline`).includes('replication/main'));
}

export function signal(pid: number | undefined, name: NodeJS.Signals): void {
  try {
    if (pid !== undefined) process.kill(pid, name);
  } catch {
    // It has ended.
  }
}

export const writtenBytes = (pid: number | undefined): number =>
  Number(/wchar: (\d+)/.exec(read(`/proc/${pid}/io`))?.[1] ?? 0);

/** No thread can run: it has taken SIGSTOP, or has ended. */
export function isStopped(pid: number): boolean {
  const tasks = `/proc/${pid}/task`;
  const threads = read(`/proc/${pid}/stat`) === '' ? [] : readdirSync(tasks);
  return threads.every((thread) => /^[TZ]?$/.test(statOf(`${tasks}/${thread}`)[0] ?? ''));
}

/** By a cgroup of either version, or by SIGSTOP. */
export function isPaused(pid: number): boolean {
  const cgroups = read(`/proc/${pid}/cgroup`);
  const [first, second] = [/:freezer:(.*)/, /^0::(.*)/m].map((pattern) => pattern.exec(cgroups)?.[1]);
  return (
    statOf(`/proc/${pid}`)[0] === 'T' ||
    read(`/sys/fs/cgroup/freezer${first}/freezer.state`).startsWith('F') ||
    ['', '/unified'].some((tree) => read(`/sys/fs/cgroup${tree}${second}/cgroup.freeze`).startsWith('1'))
  );
}
