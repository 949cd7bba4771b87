// Opens plain connections, for probes, tunnels and transports. It loads neither TLS nor `ws`, since small helper programs use it.

import { once } from 'node:events';
import { connect, createServer, type ListenOptions, type LookupFunction, type Socket } from 'node:net';
import type { Address } from '../../lib/address.ts';

interface TcpOptions {
  /** The default, `dns.lookup`, blocks threads that also write files. */
  readonly lookup?: LookupFunction;
  /** Destroys the socket, also after it has connected. */
  readonly signal?: AbortSignal;
  readonly allowHalfOpen?: boolean;
  readonly noDelay?: boolean;
}

/** Returns the socket while it still connects. */
export const openTcp = (address: Address, options: TcpOptions = {}): Socket =>
  connect({ ...address, ...options });

/** Resolves once the socket has connected. A later error needs no listener, since `close` follows it. */
export const connectTcp = (address: Address, options: TcpOptions = {}): Promise<Socket> =>
  connected(openTcp(address, options));

/** Tries IPv4 and then IPv6, since a program that listens on `localhost` may use either. Rejects with the error of IPv4. */
export async function connectLoopback(port: number, options: TcpOptions): Promise<Socket> {
  return connectTcp({ host: '127.0.0.1', port }, options).catch(async (error: NodeJS.ErrnoException) => {
    if (error.code !== 'ECONNREFUSED') throw error;
    return connectTcp({ host: '::1', port }, options).catch(() => Promise.reject(error));
  });
}

/** Connects to a Unix socket and reads nothing, so that the connection can be passed on to another process. */
export const connectPaused = (path: string): Promise<Socket> => connected(connect(path).pause());

export async function isListening(address: Address, options: TcpOptions = {}): Promise<boolean> {
  const socket = await connectTcp(address, options).catch(() => undefined);
  socket?.destroy();
  return socket !== undefined;
}

/** Listens for a moment, and returns the code of the error if that fails. */
export const tryListening = (options: ListenOptions): Promise<string | undefined> =>
  new Promise((resolve) => {
    const server = createServer();
    server.once('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
    server.listen(options, () => server.close(() => resolve(undefined)));
  });

async function connected(socket: Socket): Promise<Socket> {
  socket.on('error', () => {});
  await once(socket, 'connect');
  return socket;
}
