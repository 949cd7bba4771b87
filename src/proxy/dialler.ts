// Connects to replicas: directly on this machine, otherwise through their machine's proxy (relay.ts).
//
// D1. Half-closes and resets reach the other end (splice.ts).
// D2. In a secure cluster, the other proxy must present the certificate of the replica's node, or of a node at the same address,
//     because agents on one machine share a proxy.
// D3. A proxy that did not accept a connection is skipped briefly. Otherwise clients would wait for each of its replicas in turn.

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { connect as connectSecurely, type TLSSocket } from 'node:tls';
import { proxyLimits } from '../lib/limits.ts';
import type { NetworkRowOf } from '../model/network/network-rows.ts';
import type { DiallingSecurity } from '../platform/pki/agent-dialling.ts';
import type { Replica } from './balancer.ts';
import { type Datagrams, type DatagramReader, framedDatagrams, openDatagrams } from './datagrams.ts';
import type { LocalNodes } from './local-nodes.ts';
import { askRelay, type Preamble } from './preamble.ts';
import type { RelaySecurity } from './relay-security.ts';
import { keepUnderlying } from './splice.ts';
import type { NetworkTable } from './table.ts';

interface DiallerOptions {
  readonly table: NetworkTable;
  readonly local: LocalNodes;
  readonly security: Pick<RelaySecurity, 'dialling' | 'isConverting'>;
}

export class Dialler {
  readonly #options: DiallerOptions;
  /** Until when each proxy is skipped, by address (D3). */
  readonly #silent = new Map<string, number>();

  constructor(options: DiallerOptions) {
    this.#options = options;
  }

  /** Rejects with the reason when nothing accepts the connection within `connectMs`. */
  async open(replica: Replica, port: string): Promise<Duplex> {
    const number = replica.ports[port];
    if (number === undefined) throw new Error(`the replica has no port "${port}"`);
    return this.#options.local.has(replica.node)
      ? openOnLoopback(number)
      : this.#openThroughProxy(replica.node, { replica: replica.id, port });
  }

  async openDatagrams(replica: Replica, port: string, reader: DatagramReader): Promise<Datagrams> {
    const number = replica.ports[port];
    if (number === undefined) throw new Error(`the replica has no port "${port}"`);
    if (this.#options.local.has(replica.node)) return openDatagrams(number, reader);
    const stream = await this.#openThroughProxy(replica.node, { replica: replica.id, port, isUdp: true });
    return framedDatagrams(stream, reader);
  }

  async #openThroughProxy(node: string, preamble: Preamble): Promise<Socket> {
    const { table, security } = this.#options;
    const row = table.get('node', node);
    if (row === undefined) throw new Error(`the proxy of node ${node} takes no connections`);
    const credentials = security.dialling();
    if (credentials === undefined) return askRelay(await this.#dial(row), preamble);
    const nodes = table
      .entries('node')
      .filter(([, other]) => other.address === row.address && other.port === row.port)
      .map(([name]) => name);
    let socket: Socket;
    try {
      socket = await openSecurely(await this.#dial(row), credentials, nodes);
    } catch (error) {
      if (!security.isConverting) throw error;
      socket = await this.#dial(row); // it may have no credentials yet
    }
    return askRelay(socket, preamble);
  }

  async #dial({ address, port }: NetworkRowOf['node']): Promise<Socket> {
    const place = `${address} ${port}`;
    if (performance.now() < (this.#silent.get(place) ?? 0)) {
      throw new Error(`the proxy at ${place} did not answer a moment ago`);
    }
    try {
      const socket = await openPlain(address, port);
      this.#silent.delete(place);
      return socket;
    } catch (error) {
      this.#silent.set(place, performance.now() + proxyLimits.leftOutMs);
      throw error;
    }
  }
}

/** Over `raw`, to the proxy of one of `nodes` (D2). */
async function openSecurely(
  raw: Socket,
  { context, refusalOf }: DiallingSecurity,
  nodes: readonly string[],
): Promise<Socket> {
  const socket = connectSecurely({ socket: raw, secureContext: context, rejectUnauthorized: false });
  keepUnderlying(socket, raw);
  socket.on('error', () => undefined);
  await within(socket, 'secureConnect');
  const refusal = refusalOf(socket, nodes);
  if (refusal === undefined) return socket;
  socket.destroy();
  throw new Error(`the other proxy is not trusted: ${refusal}`);
}

/** Connects to a local port, which may listen on only IPv4 or only IPv6. */
export async function openOnLoopback(port: number): Promise<Socket> {
  try {
    return await openPlain('127.0.0.1', port);
  } catch (error) {
    return openPlain('::1', port).catch(() => {
      throw error;
    });
  }
}

async function openPlain(host: string, port: number): Promise<Socket> {
  const socket = connect({
    host,
    port,
    allowHalfOpen: true,
    noDelay: true,
    keepAlive: true,
    keepAliveInitialDelay: proxyLimits.keepAliveMs,
  });
  socket.on('error', () => undefined); // an error can arrive before the socket is in use
  await within(socket, 'connect');
  return socket;
}

/** Destroys the socket and rejects if `event` does not fire in time. */
async function within(socket: Socket | TLSSocket, event: 'connect' | 'secureConnect'): Promise<void> {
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
