// Explains why a port cannot be opened, and how to fix it.

import { describeHolder } from '../platform/net/port-holder.ts';

interface Refused {
  readonly error: NodeJS.ErrnoException;
  readonly address: string;
  readonly port: number;
  readonly owner: string;
  readonly protocol: 'TCP' | 'UDP';
}

/** Undefined if the machine merely lacks the address: `address` of a port may be that of another node. */
export function explainListening({ error, address, port, owner, protocol }: Refused): string | undefined {
  const what = `${owner} cannot listen on ${protocol} port ${port} on this machine`;
  switch (error.code) {
    case 'EADDRINUSE': {
      const holder = (protocol === 'TCP' ? describeHolder(port) : undefined) ?? 'another program';
      return `${what}: ${holder} listens there. Stop that program, or choose another port.`;
    }
    case 'EACCES':
      return `${what}: this user may not open ports below 1024. Run the agent as root, or allow it with \`sysctl net.ipv4.ip_unprivileged_port_start=${port}\`.`;
    case 'EADDRNOTAVAIL':
    case 'EAFNOSUPPORT':
      // Some systems have only 127.0.0.1 of the loopback range.
      return address.startsWith('127.') ? `${what}: it has no address ${address}.` : undefined;
    default:
      return `${what}: ${error.message}.`;
  }
}
