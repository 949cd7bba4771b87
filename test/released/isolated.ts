// Runs a program with a network, processes and memory files of its own, so that it can use any port and leaves no process behind.

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

const namespaces = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
/** The shell stays as the first process, which reaps orphans. */
const script =
  'ip link set lo up && mount -t tmpfs none /run && mount -t tmpfs none /dev/shm && "$@"; exit $?';
const unshare = [...namespaces, 'sh', '-c', script, 'sh'];

/** It needs root, unshare and ip. */
export const canIsolate = (): boolean => spawnSync('unshare', [...unshare, 'true']).status === 0;

/** Resolves with true if it exits with status 0. `onLine` gets its output. */
export async function runIsolated(
  program: URL,
  args: readonly string[],
  onLine: (line: string) => void,
): Promise<boolean> {
  const child = spawn('unshare', [...unshare, process.execPath, fileURLToPath(program), ...args], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  createInterface(child.stdout).on('line', onLine);
  const [status] = await once(child, 'close');
  return status === 0;
}
