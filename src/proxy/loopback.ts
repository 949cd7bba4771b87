// The last hop: connections to the replicas of this machine, for its own clients and for those of other proxies.
//
// K1. Programs such as PostgreSQL trust 127.0.0.1 and ::1, so outside clients get another source address.
// K2. IPv6 has no second loopback address, so another address of the machine is used. Without one, only HTTP passes, whose headers
//     name the client.
// K3. Every proxy closes its idle HTTP connections to a replica that is not ready. The remaining ones have open requests, for which
//     the agent delays a stop (agent/replicas/draining.ts).
// K4. A client from the internet comes from its stand-in (src/model/network/stand-ins.ts) if the agent has given these to the machine.
//     The connection then goes to a container's own address, since the engine's port would replace the source.
// K5. Apps trust a user's proxy by the subnet of the network that they share with it. So a connection by name goes to the container's
//     address there, and comes from that network's gateway.

import type { Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { isExposedPort } from '../model/network/shared-networks.ts';
import { proxyHeaderOf } from '../platform/net/proxy-protocol.ts';
import type { Replica } from './backends.ts';
import { openPlain, openPooled } from './connect.ts';
import { type DatagramReader, type Datagrams, openDatagrams } from './datagrams.ts';
import type { Flow } from './flow.ts';
import type { LocalNodes } from './local-nodes.ts';

/** K1. Other systems have only 127.0.0.1. */
const outsideSource = process.platform === 'linux' ? '127.0.0.2' : '127.0.0.1';

/**
 * Above the ephemeral range. When the kernel chooses the port of a bound socket, it skips those in TIME_WAIT, and runs out at about
 * 470 connections a second. An explicit port can be reused at once.
 */
const sourcePorts = { first: 61_000, count: 4_536 } as const;

export class Loopback {
  readonly #local: LocalNodes;
  /** K3: the number of connections for requests, by replica id. */
  readonly #open = new Map<string, number>();
  /** K2: the ids of replicas that clients could not reach. */
  readonly #refused = new Set<string>();
  #turn = 0;
  /** Called when `busy` or `problems` may have changed. */
  onChange: (() => void) | undefined;

  constructor(local: LocalNodes) {
    this.#local = local;
    local.onChange(() => {
      for (const id of this.#refused) if (local.replica(id) === undefined) this.#refused.delete(id);
      this.onChange?.();
    });
  }

  /** K3. The ids of replicas that are not ready, but have open requests. */
  get busy(): string[] {
    return [...this.#open.keys()].filter((id) => this.#isLeaving(id));
  }

  get problems(): readonly string[] {
    const services = new Set([...this.#refused].map((id) => this.#local.replica(id)?.service));
    return [...services].map(
      (service) =>
        `service ${service} listens only on ::1, where clients of other machines would look local: make it listen on 127.0.0.1`,
    );
  }

  /** The replica may listen on only IPv4 or only IPv6. */
  async open(replica: Replica, name: string, flow: Flow): Promise<Socket> {
    const port = portOf(replica, name);
    const shared = await this.#openShared(replica, name, flow);
    if (isExposedPort(name)) return shared ?? this.#connect(this.#addressOf(replica), port, undefined, flow);
    const socket = shared ?? (await this.#openDeclared(replica, name, flow));
    if (replica.proxyProtocol?.includes(name) === true) socket.write(proxyHeaderOf(flow.ends));
    if (flow.kind === 'requests') {
      this.#count(replica.id, 1);
      socket.once('close', () => this.#count(replica.id, -1));
    }
    return socket;
  }

  /** K5. Undefined also if the program listens only on another address. */
  async #openShared(replica: Replica, name: string, flow: Flow): Promise<Socket | undefined> {
    const { sharedAddress, direct } = this.#local.replica(replica.id) ?? {};
    const port = isExposedPort(name) ? replica.ports[name] : direct?.ports[name];
    if (flow.origin !== 'cluster' || sharedAddress === undefined || port === undefined) return undefined;
    return this.#connect(sharedAddress, port, undefined, flow).catch(() => undefined);
  }

  async #openDeclared(replica: Replica, name: string, flow: Flow): Promise<Socket> {
    const port = portOf(replica, name);
    const isOutside = this.#isOutside(replica, flow);
    const direct = this.#directTo(replica, name, flow);
    const way = direct ?? { host: '127.0.0.1', port, source: isOutside ? outsideSource : undefined };
    let socket: Socket;
    try {
      socket = await this.#connect(way.host, way.port, way.source, flow);
    } catch (error) {
      if (way.host !== '127.0.0.1') throw error;
      const source = isOutside ? ownIpv6Address() : undefined;
      socket = await this.#connect('::1', port, source, flow).catch(() => {
        throw error;
      });
      if (direct !== undefined || (isOutside && source === undefined && flow.kind === 'opaque')) {
        socket.destroy(); // K2, K4
        this.#refused.add(replica.id);
        this.onChange?.();
        throw error;
      }
    }
    return socket;
  }

  openDatagrams(replica: Replica, name: string, flow: Flow, reader: DatagramReader): Promise<Datagrams> {
    const port = portOf(replica, name);
    if (isExposedPort(name)) return openDatagrams(port, '0.0.0.0', reader, this.#addressOf(replica));
    const direct = this.#directTo(replica, name, flow);
    if (direct !== undefined) return openDatagrams(direct.port, direct.source, reader, direct.host);
    return openDatagrams(port, this.#isOutside(replica, flow) ? outsideSource : '127.0.0.1', reader);
  }

  /** The way for a client that has a stand-in, if the replica would see that (K4). */
  #directTo(
    replica: Replica,
    name: string,
    { standIn: source }: Flow,
  ): { readonly host: string; readonly port: number; readonly source: string } | undefined {
    const direct = source && this.#local.replica(replica.id)?.direct;
    if (!source || !direct) return undefined;
    if (direct.host === undefined) throw new Error('the address of its container is not known yet');
    return { host: direct.host, port: portOf(direct, name), source };
  }

  /** The engine does not publish a port that only the image exposes. */
  #addressOf({ id }: Replica): string {
    const address = this.#local.replica(id)?.address;
    if (address === undefined) throw new Error('the address of its container is not known yet');
    return address;
  }

  #isOutside({ id }: Replica, { origin }: Flow): boolean {
    const reported = this.#local.replica(id);
    return origin === 'outside' && (reported === undefined || reported.marksOutside === true);
  }

  #isLeaving(id: string): boolean {
    return this.#local.replica(id)?.isReady === false;
  }

  #connect(host: string, port: number, localAddress: string | undefined, { kind }: Flow): Promise<Socket> {
    const open = kind === 'requests' ? openPooled : openPlain;
    if (localAddress === undefined) return open({ host, port });
    this.#turn = (this.#turn + 1) % sourcePorts.count;
    const localPort = sourcePorts.first + this.#turn;
    return open({ host, port, localAddress, localPort }).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'EADDRINUSE' && error.code !== 'EADDRNOTAVAIL') throw error;
      return open({ host, port, localAddress });
    });
  }

  #count(id: string, change: number): void {
    const open = (this.#open.get(id) ?? 0) + change;
    if (open === 0) this.#open.delete(id);
    else this.#open.set(id, open);
    if (this.#isLeaving(id)) this.onChange?.();
  }
}

function portOf({ ports }: Pick<Replica, 'ports'>, name: string): number {
  const port = Object.hasOwn(ports, name) ? ports[name] : undefined;
  if (port === undefined) throw new Error(`the replica has no port "${name}"`);
  return port;
}

/** K2. A link-local address cannot reach ::1. */
const ownIpv6Address = (): string | undefined =>
  Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .find(({ family, scopeid, address }) => family === 'IPv6' && scopeid === 0 && address !== '::1')?.address;
