// Finds the process that listens on a TCP port, for "port in use" errors.

import { namesIn } from '../fs/directories.ts';
import { linkOr, readOr } from '../process/proc-files.ts';
import { type TcpSocket, tcpSockets } from './tcp-table.ts';

const commandCharsMax = 80;

/** The process that listens on `port`, in words; undefined if none does, or if the kernel does not say. */
export function describeHolder(port: number): string | undefined {
  const listeners = listenersOn(port);
  const [first] = listeners;
  if (first === undefined) return undefined;
  const pid = pidOf(new Set(listeners.map(({ inode }) => `socket:[${inode}]`)));
  return pid === undefined
    ? `a process of the user with id ${first.uid}`
    : `process ${pid} (${commandOf(pid)})`;
}

/** Sockets that listen on `port` at any address, in either version of IP. */
export const listenersOn = (port: number): TcpSocket[] =>
  tcpSockets(port).filter(({ state }) => state === 'listening');

/** The oldest of the processes that have one of `sockets` open: a server before the workers that inherited it. */
function pidOf(sockets: ReadonlySet<string>): number | undefined {
  return namesIn('/proc')
    .map(Number)
    .filter(Number.isInteger)
    .toSorted((a, b) => a - b)
    .find((pid) =>
      namesIn(`/proc/${pid}/fd`).some((descriptor) => sockets.has(linkOr(`/proc/${pid}/fd/${descriptor}`))),
    );
}

/** The program and what it runs, without further arguments: these may hold passwords. */
function commandOf(pid: number): string {
  const [program = '', script = ''] = readOr(`/proc/${pid}/cmdline`).split('\0');
  const isScript = script !== '' && !script.startsWith('-') && !script.includes('=');
  const command = (isScript ? `${program} ${script}` : program).trim() || readOr(`/proc/${pid}/comm`).trim();
  return command.slice(0, commandCharsMax);
}
