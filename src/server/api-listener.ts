// Where the API of a peer listens: at the address of its URL, and for `localhost` at both loopback addresses, however this
// machine resolves the name. All connections belong to one HTTP server, so that its bounds hold for each of them.
//
// Why not Fastify's own way with localhost: it listens only where the name resolves to, ignores a port that is taken on the second
// address, and serves that one by another server, without the bounds of the first.
//
// All agents connect with a new leader at once. The system drops what does not fit its queue of new connections, and a client tries again
// only a second later, then after two more: so the queue holds as many as this peer accepts. It begins to serve a few of them at a time.
// Node accepts one connection in each turn of its event loop. The peer empties the queue before it serves any: otherwise each agent has a
// commit of its own, and a user's request waits behind all of them.

import type { FastifyInstance } from 'fastify';
import { createServer, type Server, type Socket } from 'node:net';
import { formatAddress, type Address } from '../lib/address.ts';
import { systemClock } from '../lib/clock.ts';
import { messageOf, OrionError } from '../lib/errors.ts';
import { Gatherer } from '../lib/gatherer.ts';
import { limits } from '../lib/limits.ts';
import { Pacer } from '../lib/pacer.ts';
import { servingLimits } from './api/limits.ts';

const loopbackHosts = ['127.0.0.1', '::1'];

/** What the system says of an address of a protocol that it does not have. */
const absentCodes: ReadonlySet<unknown> = new Set(['EADDRNOTAVAIL', 'EAFNOSUPPORT']);

/** Judges what each connection speaks (src/platform/pki/tls.ts). */
interface Entrance {
  accept(socket: Socket, take: (socket: Socket) => void): void;
}

/**
 * Listens until `app` is closed; the answer makes it listen at one more address. Throws CONFIG_INVALID, naming the address that
 * cannot be had; `app` is closed then.
 */
export async function listenAt(
  app: FastifyInstance,
  { host, port }: Address,
  entrance: Entrance,
): Promise<(address: Address) => Promise<void>> {
  lookFirst(app.server, entrance);
  const others: Server[] = [];
  app.addHook('preClose', (done) => {
    for (const other of others) other.close();
    done();
  });
  const [first = host, ...more] = host === 'localhost' ? await presentHosts() : [host];
  let at = first;
  try {
    await app.listen({ host: first, port, backlog: servingLimits.connectionsMax });
    for (at of more) others.push(await listenFor(app, { host: at, port }));
  } catch (error) {
    await app.close();
    const address = formatAddress({ host: at, port });
    const message = `the API cannot listen at ${address} (${messageOf(error)}): is another program there? Otherwise change this peer's "api"`;
    throw new OrionError('CONFIG_INVALID', message, { cause: error });
  }
  return async (address) => void others.push(await listenFor(app, address));
}

/** Its own listeners hear of a connection once it is known what that speaks. */
function lookFirst(server: Server, entrance: Entrance): void {
  const listeners = server.listeners('connection');
  server.removeAllListeners('connection');
  const take = (socket: Socket): void => {
    for (const listener of listeners) Reflect.apply(listener, server, [socket]);
  };
  const gatherer = new Gatherer(systemClock, limits.acceptGatherMs);
  const pacer = new Pacer(systemClock, limits.acceptTurnMs);
  server.on('connection', (socket) => {
    const drop = (): void => void socket.destroy();
    socket.on('error', drop).on('end', drop); // Nobody else listens while it waits. One with unread data does not end.
    const serve = (): void => {
      socket.off('error', drop).off('end', drop);
      if (!socket.destroyed) entrance.accept(socket, take);
    };
    gatherer.take(() => pacer.take(serve));
  });
}

/** The loopback addresses that this machine has: some have no IPv6. Whether the port is taken there is not judged here. */
async function presentHosts(): Promise<readonly string[]> {
  const present: string[] = [];
  for (const host of loopbackHosts) {
    const server = createServer();
    try {
      await listening(server, { host, port: 0 });
      server.close();
      present.push(host);
    } catch (error) {
      if (!(error instanceof Error && 'code' in error && absentCodes.has(error.code))) throw error;
    }
  }
  return present;
}

/** A server that hands its connections to that of `app`. */
async function listenFor(app: FastifyInstance, address: Address): Promise<Server> {
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) =>
    app.server.emit('connection', socket),
  );
  server.maxConnections = app.server.maxConnections;
  await listening(server, address);
  return server;
}

function listening(server: Server, { host, port }: Address): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen({ host, port, backlog: servingLimits.connectionsMax }, () => {
      server.off('error', reject);
      resolve();
    });
  });
}
