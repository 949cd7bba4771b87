// Finds the proxies that run in this network namespace, also those whose socket file was deleted. The kernel still lists such a socket
// under the name that it was bound to (sole-socket.ts). Linux only.

import { namesIn } from '../fs/directories.ts';
import { soleSocketOf } from '../net/sole-socket.ts';
import { linkOr, readOr } from './proc-files.ts';

/** One socket at which a proxy listens for agents. A proxy that only finishes its connections after a handover has none. */
export interface ProxyProcess {
  /** As sole-socket.ts takes it. The file name is the same for all proxies of a cluster. */
  readonly path: string;
  readonly pid: number;
  readonly parentPid: number;
  readonly uid: number;
  /** Whether there is a socket file at `path`. */
  readonly isReachable: boolean;
}

/** A line of /proc/net/unix for a listening socket with the name of a proxy's: its inode and its path. */
const listenerLine = /^\S+ \S+ \S+ 00010000 \S+ \S+ +(\d+) (\/.*\/[\da-f]{12}-\d+)-[\da-f]{8}$/gm;

/** Root sees all proxies, other users only their own. */
export function findProxies(): readonly ProxyProcess[] {
  const listeners = [...readOr('/proc/net/unix').matchAll(listenerLine)];
  const paths = new Map(listeners.map(([, inode, path]) => [`socket:[${inode}]`, path]));
  if (paths.size === 0) return [];
  return namesIn('/proc')
    .filter((pid) => /^\d+$/.test(pid) && readOr(`/proc/${pid}/cmdline`).includes('/proxy/main.js\0'))
    .flatMap((pid) => {
      const status = readOr(`/proc/${pid}/status`);
      const field = (name: string): number =>
        Number(new RegExp(`^${name}:\\s*(\\d+)`, 'm').exec(status)?.[1]);
      return namesIn(`/proc/${pid}/fd`)
        .flatMap((descriptor) => paths.get(linkOr(`/proc/${pid}/fd/${descriptor}`)) ?? [])
        .map((path) => ({
          path,
          pid: Number(pid),
          parentPid: field('PPid'),
          uid: field('Uid'),
          isReachable: soleSocketOf(path) !== undefined,
        }));
    });
}
