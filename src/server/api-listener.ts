// Opens the API's listeners: at the address of its URL, and for `localhost` at both loopback addresses, however the machine
// resolves that name. All connections belong to one HTTP server, so that its limits apply to all.
//
// Why not Fastify's handling of localhost: it listens only where the name resolves to, ignores a taken port on the second
// address, and serves that address from another server, without the limits of the first.
//
// All agents connect to a new leader at once. The kernel drops connections beyond the backlog, and clients retry only after one
// second, then two more, so the backlog is as large as the connection limit. Connections are handed to the server a few at a
// time. Node accepts one connection per turn of its event loop, and the peer empties the backlog before it serves any: otherwise
// each agent needs a separate commit, and a user's request waits behind all of them.

import type { FastifyInstance } from 'fastify';
import { createServer, type Server, type Socket } from 'node:net';
import { formatAddress, type Address } from '../lib/address.ts';
import { systemClock } from '../lib/clock.ts';
import { messageOf, OrionError } from '../lib/errors.ts';
import { Gatherer } from '../lib/gatherer.ts';
import { limits } from '../lib/limits.ts';
import { Pacer } from '../lib/pacer.ts';
import { isIntruder } from '../platform/net/private-ports.ts';
import type { TlsListener } from '../platform/pki/tls-listener.ts';
import type { Problem } from '../protocol/api/api.ts';
import { servingLimits } from './api/limits.ts';

const loopbackHosts = ['127.0.0.1', '::1'];

/** Error codes for an unsupported address family. */
const absentCodes: ReadonlySet<unknown> = new Set(['EADDRNOTAVAIL', 'EAFNOSUPPORT']);

/**
 * Listens until `app` is closed; the returned function adds an address. Throws CONFIG_INVALID with the unavailable address, after
 * closing `app`.
 */
export async function listenAt(
  app: FastifyInstance,
  { host, port }: Address,
  tlsListener: Pick<TlsListener, 'accept'>,
): Promise<(address: Address) => Promise<void>> {
  lookFirst(app.server, tlsListener);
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
    const message = `the API cannot listen at ${address} (${messageOf(error)}): stop the program that uses it, or change this peer's "api"`;
    throw new OrionError('CONFIG_INVALID', message, { cause: error });
  }
  return async (address) => void others.push(await listenFor(app, address));
}

/** The server's own listeners get a connection once its protocol is known. */
function lookFirst(server: Server, tlsListener: Pick<TlsListener, 'accept'>): void {
  const listeners = server.listeners('connection');
  server.removeAllListeners('connection');
  const take = (socket: Socket): void => {
    for (const listener of listeners) Reflect.apply(listener, server, [socket]);
  };
  const gatherer = new Gatherer(systemClock, limits.acceptGatherMs);
  const pacer = new Pacer(systemClock, limits.acceptTurnMs);
  server.on('connection', (socket) => {
    const drop = (): void => void socket.destroy();
    socket.on('error', drop).on('end', drop); // No other listener is attached yet. A socket with unread data does not end.
    const serve = (): void => {
      socket.off('error', drop).off('end', drop);
      if (!socket.destroyed) tlsListener.accept(socket, isIntruder(socket) ? turnAway : take);
    };
    gatherer.take(() => pacer.take(serve));
  });
}

/** Responds without reading the request. */
function turnAway(socket: Socket): void {
  const body = JSON.stringify({
    type: 'urn:orion:problem:FORBIDDEN',
    title: 'Forbidden',
    status: 403,
    code: 'FORBIDDEN',
    detail: 'This `orion dev` obeys only the user who started it, and root.',
    help: 'Start your own with `orion dev`.',
  } satisfies Problem);
  const head = `HTTP/1.1 403 Forbidden\r\ncontent-type: application/problem+json\r\ncontent-length: ${body.length}`;
  socket.on('error', () => {}).resume();
  socket.write(`${head}\r\nconnection: close\r\n\r\n${body}`);
  socket.destroySoon();
}

/** The loopback addresses of this machine, which may lack IPv6. Does not check the port. */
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
