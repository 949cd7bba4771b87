// Finds the process that listens on a TCP port, for "port in use" errors.

import { namesIn } from '../fs/directories.ts';
import { linkOr, readOr } from '../process/proc-files.ts';

/** `proc(5)`, `/proc/net/tcp`: the state of a socket that listens. */
const listenState = '0A';
const commandCharsMax = 80;

interface Listener {
  readonly inode: string;
  readonly uid: string;
}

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
export function listenersOn(port: number): Listener[] {
  const suffix = `:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  return ['/proc/net/tcp', '/proc/net/tcp6'].flatMap((path) =>
    readOr(path)
      .split('\n')
      .map((line) => line.trim().split(/\s+/))
      .filter((fields) => fields[1]?.endsWith(suffix) === true && fields[3] === listenState)
      .flatMap(({ 7: uid, 9: inode }) => (uid === undefined || inode === undefined ? [] : [{ uid, inode }])),
  );
}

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
