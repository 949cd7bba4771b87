// Locates the proxy's socket. A machine has one for each user, cluster and network namespace.
//
// X1. Only the proxy's user may enter its directory, which no temporary-file cleaner visits. Stale sockets there are harmless
//     (src/platform/net/sole-socket.ts).
// X2. Processes in other network namespaces may share the file system, but need their own proxy.
// X3. Root opens no file in another user's directory, except a socket of that user.

import * as fs from 'node:fs';
import type * as net from 'node:net';
import { hostname, tmpdir, userInfo } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { hash128 } from '../../src/lib/hash.ts';
import { makeDirectories } from '../../src/platform/fs/directories.ts';
import { connectPaused } from '../../src/platform/net/sockets.ts';
import { linkOr } from '../../src/platform/process/proc-files.ts';
import { isOwnDirectory, makePrivate } from '../private-directory.ts';
import { hasProc } from '../runtimes/process/process-table.ts';
import type { SystemUser } from '../users/users.ts';

/** For root agents. It holds the logs, and a directory of sockets for each user. */
const runDirectory = '/run/orion-proxy';
/** The path of a socket has at most 103 bytes on some systems, and src/platform/net/sole-socket.ts adds 9. */
const pathBytesMax = 94;
/** Linux's O_PATH, which Node does not export. */
const pathOnly = 0o10_000_000;

export const ownUid = process.getuid?.() ?? 0;

interface Agent {
  readonly directory?: string;
  /** The proxy's user, if it differs from the agent's. */
  readonly user?: SystemUser | undefined;
}

/** Creates the directory of the socket. Throws if there is no place for it. */
export function proxySocket(clusterId: string, { directory, user }: Agent = {}): string {
  const name = `${hash128(clusterId).slice(0, 12)}-${networkNamespace()}`;
  if (user !== undefined) return join(makeRunDirectory(user), name);
  const places = [
    () => makeRunDirectory({ uid: ownUid, gid: process.getgid?.() ?? 0 }),
    // Not $HOME, which differs between agents, and not /run/user, which is removed at logout. Machines may share a home.
    () => makeBelow(userInfo().homedir, `.local/state/orion/proxy-${hash128(hostname()).slice(0, 6)}`, name),
    ...(directory === undefined ? [] : [() => makeBelow(directory, 'proxy', name)]),
  ];
  for (const make of places.slice(ownUid === 0 ? 0 : 1)) {
    try {
      return join(make(), name);
    } catch {
      // It is read-only, missing or too deep.
    }
  }
  const last = releasedSocketOf(name);
  makePrivate(dirname(last));
  return last;
}

/** Where a proxy of release 0.2.0 listens in place of `socket`. */
export const releasedSocketOf = (socket: string): string =>
  join(hasProc ? '/tmp' : tmpdir(), `orion-proxy-${ownUid}`, basename(socket));

export const isInRunDirectory = (socket: string): boolean => socket.startsWith(`${runDirectory}/`);

/** The proxy's log. It is in no agent's directory, since all agents of the machine share the proxy. */
export const proxyLogOf = (socket: string): string =>
  `${isInRunDirectory(socket) ? join(runDirectory, basename(socket)) : socket}.log`; // X3

/** Connects to the socket `file`, which must belong to `uid` and not be a link (X3). Undefined if nothing listens there. */
export async function connectTo(file: string | undefined, uid: number): Promise<net.Socket | undefined> {
  if (file === undefined) return undefined;
  let descriptor: number | undefined;
  try {
    if (hasProc) descriptor = fs.openSync(file, pathOnly | fs.constants.O_NOFOLLOW);
    const found = descriptor === undefined ? fs.lstatSync(file) : fs.fstatSync(descriptor);
    if (!found.isSocket() || found.uid !== uid) return undefined;
    // A takeover passes the connection on unread.
    return await connectPaused(descriptor === undefined ? file : `/proc/self/fd/${descriptor}`);
  } catch {
    return undefined;
  } finally {
    if (descriptor !== undefined) fs.closeSync(descriptor);
  }
}

function makeRunDirectory({ uid, gid }: Pick<SystemUser, 'uid' | 'gid'>): string {
  const directory = join(runDirectory, String(uid));
  if (!fs.existsSync(runDirectory)) {
    makeDirectories(runDirectory, 0o711);
    fs.chmodSync(runDirectory, 0o711); // Whatever the umask.
  }
  if (!isOwnDirectory(runDirectory)) throw new Error(`${runDirectory} belongs to another user: remove it`);
  makeDirectories(directory, 0o700);
  if (fs.statSync(directory).uid !== uid) fs.chownSync(directory, uid, gid);
  return directory;
}

function makeBelow(base: string, relative: string, name: string): string {
  const directory = join(base, relative);
  if (fs.statSync(base).uid !== ownUid) throw new Error(`${base} belongs to another user`);
  if (Buffer.byteLength(join(directory, name)) > pathBytesMax) throw new Error(`${directory} is too long`);
  makeDirectories(dirname(directory), 0o700);
  makePrivate(directory);
  return directory;
}

const networkNamespace = (): string => linkOr('/proc/self/ns/net').replaceAll(/\D/g, '') || '0';
