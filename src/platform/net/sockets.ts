// Opens plain connections, for probes, tunnels and transports. It loads neither TLS nor `ws`, since small helper programs use it.

import './address-attempts.ts';
import type { LookupAddress } from 'node:dns';
import { once } from 'node:events';
import { connect, createServer, type ListenOptions, type LookupFunction, type Socket } from 'node:net';
import type { Address } from '../../lib/address.ts';
import { sleep } from '../../lib/until.ts';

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

export interface RaceOptions {
  readonly lookup: LookupFunction;
  /** Destroys the socket, also after it has connected. */
  readonly signal: AbortSignal;
}

/** The head start of an address over the next one (RFC 8305). */
const raceDelayMs = 200;
const raceAddressesMax = 8;

/**
 * Connects to the first address of the host that accepts, and rejects with the error of its first address. Node abandons an
 * attempt when it starts the next (address-attempts.ts), so a silent address would add its wait to the time that a check measures.
 */
export async function connectFastest(
  { host, port }: Address,
  { lookup, signal }: RaceOptions,
): Promise<Socket> {
  const found = await new Promise<readonly LookupAddress[]>((resolve, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason));
    lookup(host, { all: true }, (error, all) => (error ? reject(error) : resolve(all as LookupAddress[])));
  });
  const turnOf = (one: LookupAddress): number =>
    found.filter(({ family }) => family === one.family).indexOf(one);
  const addresses = found.toSorted((a, b) => turnOf(a) - turnOf(b)).slice(0, raceAddressesMax);
  const sockets: Socket[] = [];
  let isOver = false;
  const attempts = addresses.map(async ({ address }, at) => {
    if (at > 0) await sleep(at * raceDelayMs);
    signal.throwIfAborted();
    if (isOver) throw new Error('another address has accepted');
    const socket = openTcp({ host: address, port }, { signal });
    sockets.push(socket);
    return connected(socket);
  });
  const winner = await Promise.any(attempts).catch(({ errors }: AggregateError) => Promise.reject(errors[0]));
  isOver = true;
  for (const socket of sockets) if (socket !== winner) socket.destroy();
  return winner;
}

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
