// Connects to a replica's port, which may listen on IPv4 or IPv6.

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { messageOf, OrionError } from '../../src/lib/errors.ts';
import { isErrno } from '../files.ts';

/** Throws CONFLICT. */
export async function openOnLoopback(port: number): Promise<Socket> {
  try {
    return await open('127.0.0.1', port);
  } catch (error) {
    if (isErrno(error, 'ECONNREFUSED')) {
      const socket = await open('::1', port).catch(() => undefined);
      if (socket !== undefined) return socket;
    }
    throw new OrionError('CONFLICT', `Nothing is listening on port ${port}: ${messageOf(error)}`, {
      cause: error,
    });
  }
}

async function open(host: string, port: number): Promise<Socket> {
  const socket = connect({ host, port, allowHalfOpen: true, noDelay: true });
  await once(socket, 'connect');
  socket.on('error', () => {}); // `close` follows
  return socket;
}
