// Connects to replicas: directly on this machine, otherwise through their machine's proxy (relay.ts).
//
// D1. Half-closes and resets reach the other end (splice.ts).
// D2. In a secure cluster, the other proxy must present the certificate of the replica's node, or of a node at the same address,
//     because agents on one machine share a proxy. That node must be a current member.
// D3. A proxy that did not accept a connection is skipped briefly. Otherwise clients would wait for each of its replicas in turn.
// D4. A handshake with a suspect machine (reachability.ts) is abandoned if the caller has an alternative.

import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { connect as connectSecurely } from 'node:tls';
import { proxyLimits } from '../lib/limits.ts';
import { membersKey, type NetworkRowOf } from '../model/network/network-rows.ts';
import { type DiallingSecurity, proxyRoles } from '../platform/pki/agent-dialling.ts';
import { MemberConnections, noMember } from '../platform/pki/members.ts';
import type { Replica } from './backends.ts';
import { connectTo, within } from './connect.ts';
import { type Datagrams, type DatagramReader, framedDatagrams } from './datagrams.ts';
import type { Flow } from './flow.ts';
import type { LocalNodes } from './local-nodes.ts';
import { Loopback } from './loopback.ts';
import { askRelay, type Preamble } from './preamble.ts';
import { Reachability, relayKeyOf } from './reachability.ts';
import type { RelaySecurity } from './relay-security.ts';
import { keepUnderlying } from './splice.ts';
import type { NetworkTable } from './table.ts';

interface DiallerOptions {
  readonly table: NetworkTable;
  readonly local: LocalNodes;
  readonly security: Pick<RelaySecurity, 'dialling' | 'isConverting'>;
}

interface Dialling {
  readonly flow: Flow;
  /** Whether to abandon the handshake, because the machine is suspect and the caller has an alternative (D4). */
  readonly shouldLeave?: () => boolean;
}

export class Dialler {
  readonly reachability = new Reachability();
  readonly loopback: Loopback;
  /** The connections to and from other proxies. */
  readonly members: MemberConnections;
  readonly #options: DiallerOptions;
  /** Until when each proxy is skipped, by address (D3). */
  readonly #silent = new Map<string, number>();
  /** Connections whose handshake is in flight. */
  readonly #pending = new Map<Socket, Dialling>();

  constructor(options: DiallerOptions) {
    this.#options = options;
    this.loopback = new Loopback(options.local);
    this.members = new MemberConnections((node, key) => options.table.isMember(node, key));
    options.table.onChange((changed) => {
      if (changed.some((key) => key === membersKey || key.startsWith('member/'))) this.members.review();
    });
    this.reachability.onSuspicion(() => {
      for (const [socket, { shouldLeave }] of this.#pending)
        if (shouldLeave?.() === true) socket.destroy(new Error('its machine does not respond')); // D4
    });
  }

  /** Rejects with the reason when nothing accepts the connection within `connectMs`. */
  async open(replica: Replica, port: string, dialling: Dialling): Promise<Duplex> {
    const { flow } = dialling;
    return this.#options.local.has(replica.node)
      ? this.loopback.open(replica, port, flow)
      : this.#openThroughProxy(replica.node, { replica: replica.id, port, flow }, dialling);
  }

  async openDatagrams(
    replica: Replica,
    port: string,
    reader: DatagramReader,
    dialling: Dialling,
  ): Promise<Datagrams> {
    const { flow } = dialling;
    if (this.#options.local.has(replica.node))
      return this.loopback.openDatagrams(replica, port, flow, reader);
    const stream = await this.#openThroughProxy(
      replica.node,
      { replica: replica.id, port, flow, isUdp: true },
      dialling,
    );
    return framedDatagrams(stream, reader);
  }

  async #openThroughProxy(node: string, target: Preamble, dialling: Dialling): Promise<Socket> {
    const { table, security } = this.#options;
    const row = table.get('node', node);
    if (row === undefined) throw new Error(`the proxy of node ${node} takes no connections`);
    const preamble = { ...target, key: table.get('segments', 'all')?.relayKey };
    const credentials = security.dialling();
    const dialled: Socket[] = [];
    const dial = (): Promise<Socket> =>
      this.#dial(row, (socket) => {
        dialled.push(socket);
        this.#pending.set(socket, dialling);
      });
    try {
      if (credentials === undefined) return await askRelay(await dial(), preamble);
      const nodes = table
        .entries('node')
        .filter(([, other]) => other.address === row.address && other.port === row.port)
        .map(([name]) => name);
      const secure = openSecurely(await dial(), credentials, nodes, this.members);
      const socket = await secure.catch((error: unknown) => {
        if (!security.isConverting) throw error;
        return dial(); // it may have no credentials yet
      });
      return await askRelay(socket, preamble);
    } finally {
      for (const socket of dialled) this.#pending.delete(socket);
    }
  }

  async #dial(relay: NetworkRowOf['node'], onSocket: (socket: Socket) => void): Promise<Socket> {
    const place = relayKeyOf(relay);
    if (performance.now() < (this.#silent.get(place) ?? 0)) {
      throw new Error(`the proxy at ${place} did not answer a moment ago`);
    }
    const socket = connectTo({ host: relay.address, port: relay.port });
    this.reachability.watch(relay, socket);
    onSocket(socket);
    try {
      await within(socket, 'connect');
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
  members: MemberConnections,
): Promise<Socket> {
  const socket = connectSecurely({ socket: raw, secureContext: context, rejectUnauthorized: false });
  keepUnderlying(socket, raw);
  socket.on('error', () => undefined);
  await within(socket, 'secureConnect');
  const refusal = refusalOf(socket, nodes, proxyRoles) ?? (members.admit(socket) ? undefined : noMember);
  if (refusal === undefined) return socket;
  socket.destroy();
  throw new Error(`the other proxy is not trusted: ${refusal}`);
}
