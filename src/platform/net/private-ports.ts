// Keeps the other users of a machine out of an `orion dev`, which has no logins. The kernel names the owner of each end of a local
// connection, and only this user and root pass.
//
// V1. Both directions are checked, since another user can listen at the port of a peer that was killed, and pose as the leader.
// V2. A file in the directory of `orion dev` turns this on, so it also holds for a peer or agent that is started there by hand.
// V3. The table shows a closed socket as root's. So a socket counts only while a process has it open.

import { existsSync } from 'node:fs';
import { isIPv6, type Socket } from 'node:net';
import { dirname, join, resolve } from 'node:path';
import { type TcpSocket, tcpSockets } from './tcp-table.ts';

/** V2. In the parent of a data directory. */
export const privateMarker = 'private';

/** The kernel builds the table in pages, and skips a line if an earlier socket closes meanwhile. */
const readsMax = 3;

let isPrivate = false;

/** Decides for this process, by the data directory of its peer or agent. */
export function detectPrivatePorts(dataDir: string): void {
  const parent = dirname(resolve(dataDir));
  isPrivate ||= [privateMarker, 'cluster.toml'].every((name) => existsSync(join(parent, name)));
}

/** Whether this process must refuse the connection. */
export const isIntruder = (socket: Socket): boolean => isPrivate && !isOfOwnUser(socket);

/** V1. Fails an outgoing connection before it sends or reads anything. */
export function refusingIntruders(socket: Socket): Socket {
  if (!isPrivate) return socket;
  return socket.prependOnceListener('connect', () => {
    if (!isOfOwnUser(socket)) socket.destroy(new Error('another user of this machine listens at that port'));
  });
}

/** Whether the other end belongs to this user or to root. Only Linux can tell. */
export function isOfOwnUser(socket: Socket): boolean {
  if (process.platform !== 'linux') return true;
  for (let read = 0; read < readsMax; read += 1) {
    const owners = otherEndsOf(socket);
    if (owners.length > 0) return owners.every(({ uid }) => uid === 0 || uid === process.geteuid?.());
  }
  return false;
}

function otherEndsOf({ localAddress, localPort, remoteAddress, remotePort }: Socket): readonly TcpSocket[] {
  if (localAddress === undefined || remoteAddress === undefined || remotePort === undefined) return [];
  const there = tcpSockets(remotePort);
  const end = there.find(
    (one) =>
      one.remotePort === localPort && isSame(one.host, remoteAddress) && isSame(one.remoteHost, localAddress),
  );
  if (end === undefined) return [];
  if (end.inode !== '0') return [end]; // V3
  // A connection that still waits to be accepted belongs to its listener.
  const isListener = ({ state, host }: TcpSocket): boolean =>
    state === 'listening' && [remoteAddress, '0.0.0.0', '::'].some((one) => isSame(host, one));
  return end.state === 'established' ? there.filter(isListener) : [];
}

const isSame = (a: string, b: string): boolean => canonical(a) === canonical(b);

/** An IPv6 socket shows an IPv4 address in its mapped form. */
const canonical = (host: string): string =>
  new URL(`tcp://[${isIPv6(host) ? host.replace(/%.*/, '') : `::ffff:${host}`}]`).host;
