// Outgoing TCP connections of the proxy.

import '../platform/net/address-attempts.ts';
import { once } from 'node:events';
import { connect, type Socket, type TcpNetConnectOpts } from 'node:net';
import { proxyLimits } from '../lib/limits.ts';
import { pooledReads } from './read-buffers.ts';

export async function openPlain(place: TcpNetConnectOpts): Promise<Socket> {
  const socket = connectTo(place);
  await within(socket, 'connect');
  return socket;
}

/** Like `openPlain`, for a reader that recycles its chunks. */
export async function openPooled(place: TcpNetConnectOpts): Promise<Socket> {
  const socket: Socket = connectTo({ ...place, onread: pooledReads((chunk) => socket.push(chunk)) });
  await within(socket, 'connect');
  return socket;
}

export function connectTo(place: TcpNetConnectOpts): Socket {
  const socket = connect({
    ...place,
    allowHalfOpen: true,
    noDelay: true,
    keepAlive: true,
    keepAliveInitialDelay: proxyLimits.keepAliveMs,
  });
  socket.on('error', () => undefined); // an error can arrive before the socket is in use
  return socket;
}

/** Destroys the socket and rejects if `event` does not fire in time. */
export async function within(socket: Socket, event: 'connect' | 'secureConnect'): Promise<void> {
  const timer = setTimeout(
    () => socket.destroy(new Error(`no answer in ${proxyLimits.connectMs} ms`)),
    proxyLimits.connectMs,
  );
  try {
    await once(socket, event);
  } finally {
    clearTimeout(timer);
  }
}
