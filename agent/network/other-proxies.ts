// Finds proxies of this cluster that do not listen on the agent's socket: they are from release 0.2.0, run as another user, or
// have lost their socket file. They hold the ports, so the agent must use, replace or kill them.

import { basename } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Log } from '../../src/lib/log.ts';
import { namesIn } from '../../src/platform/fs/directories.ts';
import { soleSocketOf } from '../../src/platform/net/sole-socket.ts';
import { findProxies, type ProxyProcess } from '../../src/platform/process/proxy-processes.ts';
import { trySignal } from '../../src/platform/process/signals.ts';
import type { Users } from '../users/users.ts';
import { isInRunDirectory, ownUid } from './proxy-socket.ts';

/** For a killed process to close its sockets, in milliseconds. */
const exitMs = 5_000;
const pollMs = 10;

/** All proxies for the socket `path` that this agent, or an earlier one with other flags, may have started. */
export function proxiesFor(path: string, users: Users | undefined): readonly ProxyProcess[] {
  const uids = new Set([ownUid, users?.proxy?.uid, users?.workloads?.uid]);
  return findProxies().filter(
    (proxy) =>
      basename(proxy.path) === basename(path) &&
      (uids.has(proxy.uid) || isInRunDirectory(proxy.path)) &&
      // An agent with other mounts can reach it.
      (proxy.isReachable || soleSocketOf(`/proc/${proxy.pid}/root${proxy.path}`) === undefined),
  );
}

/** Resolves when their ports are free. */
export async function killProxies(proxies: readonly ProxyProcess[], log: Log): Promise<void> {
  const pids = new Set(proxies.map(({ pid }) => pid));
  for (const pid of pids) {
    log({ pid }, 'killing a proxy that this agent cannot use');
    trySignal(pid, 'SIGKILL');
  }
  for (let waitedMs = 0; waitedMs < exitMs && [...pids].some(isAlive); waitedMs += pollMs)
    await sleep(pollMs);
}

/** False for a zombie, which has one thread and no open files. */
const isAlive = (pid: number): boolean =>
  namesIn(`/proc/${pid}/task`).length > 1 || namesIn(`/proc/${pid}/fd`).length > 0;
