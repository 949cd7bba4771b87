// Reads the kernel's table of TCP sockets (`proc(5)`, `/proc/net/tcp`).

import { endianness } from 'node:os';
import { readOr } from '../process/proc-files.ts';

export interface TcpSocket {
  readonly host: string;
  readonly remoteHost: string;
  readonly remotePort: number;
  readonly state: 'established' | 'listening' | undefined;
  readonly uid: number;
  /** `0` if no process has it open. */
  readonly inode: string;
}

const states: Readonly<Record<string, TcpSocket['state']>> = { '01': 'established', '0A': 'listening' };

/** The sockets with this local port, at any address, in either version of IP. */
export function tcpSockets(port: number): TcpSocket[] {
  const suffix = `:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  return ['/proc/net/tcp', '/proc/net/tcp6']
    .flatMap((path) => readOr(path).split('\n'))
    .filter((line) => line.includes(suffix))
    .map((line) => line.trim().split(/\s+/))
    .filter((fields) => fields[1]?.endsWith(suffix) === true)
    .map(({ 1: local = '', 2: remote = '', 3: state = '', 7: uid, 9: inode = '0' }) => ({
      host: hostOf(local),
      remoteHost: hostOf(remote),
      remotePort: Number.parseInt(remote.slice(-4), 16),
      state: states[state],
      uid: Number(uid),
      inode,
    }));
}

/** The table has words of 32 bits, in the machine's byte order. */
function hostOf(field: string): string {
  const bytes = Buffer.from(field.slice(0, -5), 'hex');
  if (endianness() === 'LE') bytes.swap32();
  return bytes.length === 4 ? bytes.join('.') : bytes.toString('hex').replaceAll(/.{4}(?!$)/g, '$&:');
}
