// Limits on connections, requests and streams, per client and per peer.
//
// L1. A connection over the limit is accepted, gets an error for its first request, and is closed: 429 for the client's
//     limit, 503 for the peer's. Far above the limit, connections are dropped.
// L2. A token bucket limits the request rate of each client; an empty bucket gives 429.
// L3. Streams (open-ended responses) are limited like connections. A client that leaves data unread for
//     `responseStallMs` is disconnected; an idle stream stays open.
// L4. When the peer stops, each stream is notified once.
// L5. A connection from a node's proxy counts for the client of its latest request, so that no client uses up the node's share.

import { OrionError } from '../../lib/errors.ts';
import { clientAddressOf } from './client-address.ts';
import { type ServingLimits, servingLimits } from './limits.ts';

/** As much of a socket as is asked of it. */
export interface ClientSocket {
  readonly remoteAddress?: string | undefined;
  once(event: 'close', listener: () => void): unknown;
  /** Absent where a request came over no connection, as in tests. */
  setTimeout?(ms: number): unknown;
}

/** One client: all callers from one address. */
interface Client {
  connections: number;
  streams: number;
  tokens: number;
  /** When `tokens` were counted. */
  countedMs: number;
}

export class Clients {
  readonly #bounds: ServingLimits;
  readonly #nowMs: () => number;
  readonly #clients = new Map<string, Client>();
  readonly #refused = new WeakMap<ClientSocket, OrionError>();
  readonly #owners = new WeakMap<ClientSocket, Client>();
  readonly #streams = new Set<(error: OrionError) => void>();
  #connections = 0;

  /** `nowMs`: monotonic milliseconds. */
  constructor(nowMs: () => number, bounds: ServingLimits = servingLimits) {
    this.#nowMs = nowMs;
    this.#bounds = bounds;
  }

  onConnection(socket: ClientSocket): void {
    const { connectionsMax } = this.#bounds;
    if (this.#connections >= connectionsMax)
      this.#refused.set(socket, peerFull('connections', connectionsMax));
    this.#connections += 1;
    this.#assign(socket);
    socket.once('close', () => {
      this.#connections -= 1;
      this.#release(socket);
    });
  }

  /** Counts a proxy's connection for the client of its latest request (L5). */
  onForwarded(socket: ClientSocket): void {
    if (this.#release(socket)) this.#assign(socket);
  }

  /** Why the request that came over `socket` ends its connection (L1); undefined when it does not. */
  refusalOf(socket: ClientSocket): OrionError | undefined {
    return this.#refused.get(socket);
  }

  /** L2. Takes one request. Throws RATE_LIMITED. */
  take(socket: ClientSocket): void {
    const { requestsPerSecond, requestsBurst } = this.#bounds;
    const client = this.#client(clientAddressOf(socket));
    this.#refill(client);
    if (client.tokens < 1) {
      const message = `a client is limited to ${requestsPerSecond} requests per second, with bursts of ${requestsBurst}`;
      throw new OrionError('RATE_LIMITED', message);
    }
    client.tokens -= 1;
  }

  /**
   * L3. Counts one more stream over `socket`, which may be silent from now on, until `response` closes (that socket, or a
   * response over it); none where it has closed already, as it may while a request waits. `onStop` is called when the peer
   * stops (L4). Throws RATE_LIMITED or BUSY.
   */
  openStream(stream: {
    readonly socket: ClientSocket;
    readonly response: Pick<ClientSocket, 'once'> & { readonly destroyed: boolean };
    readonly onStop: (error: OrionError) => void;
  }): void {
    const { socket, response, onStop } = stream;
    if (response.destroyed) return;
    const { streamsMax, streamsPerClientMax } = this.#bounds;
    const client = this.#client(clientAddressOf(socket));
    if (client.streams >= streamsPerClientMax) throw tooMany('streams', streamsPerClientMax);
    if (this.#streams.size >= streamsMax) throw peerFull('streams', streamsMax);
    const notify = (error: OrionError): void => onStop(error); // a distinct function for each stream
    this.#streams.add(notify);
    client.streams += 1;
    socket.setTimeout?.(0);
    response.once('close', () => {
      this.#streams.delete(notify);
      client.streams -= 1;
    });
  }

  /** L3. What was sent over `socket` waits for its reader, or waits no longer. */
  onWaiting(socket: ClientSocket, waits: boolean): void {
    socket.setTimeout?.(waits ? this.#bounds.responseStallMs : 0);
  }

  /** Notifies each stream that the peer stops (L4). */
  stop(error: OrionError): void {
    for (const notify of this.#streams) notify(error);
  }

  #assign(socket: ClientSocket): void {
    const client = this.#client(clientAddressOf(socket));
    const { connectionsPerClientMax } = this.#bounds;
    if (client.connections >= connectionsPerClientMax)
      this.#refused.set(socket, tooMany('connections', connectionsPerClientMax));
    client.connections += 1;
    this.#owners.set(socket, client);
  }

  /** False if the connection was not counted. */
  #release(socket: ClientSocket): boolean {
    const client = this.#owners.get(socket);
    if (client !== undefined) client.connections -= 1;
    return this.#owners.delete(socket);
  }

  #client(address: string): Client {
    let client = this.#clients.get(address);
    if (client === undefined) {
      if (this.#clients.size >= this.#bounds.clientsMax) this.#forgetIdle();
      client = { connections: 0, streams: 0, tokens: this.#bounds.requestsBurst, countedMs: this.#nowMs() };
      this.#clients.set(address, client);
    }
    return client;
  }

  #refill(client: Client): void {
    const { requestsPerSecond, requestsBurst } = this.#bounds;
    const nowMs = this.#nowMs();
    const gained = ((nowMs - client.countedMs) * requestsPerSecond) / 1_000;
    client.tokens = Math.min(requestsBurst, client.tokens + gained);
    client.countedMs = nowMs;
  }

  /** Evicts clients without a connection, resetting their buckets: that many addresses are not a single abusive client. */
  #forgetIdle(): void {
    for (const [address, { connections }] of this.#clients)
      if (connections === 0) this.#clients.delete(address);
  }
}

function tooMany(what: string, max: number): OrionError {
  return new OrionError('RATE_LIMITED', `one client may have ${max} ${what} open: close some, or share them`);
}

function peerFull(what: string, max: number): OrionError {
  return new OrionError('BUSY', `this peer has ${max} ${what} open; try another peer`);
}
