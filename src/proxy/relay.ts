// The port through which other machines' proxies reach local replicas, which may listen only on loopback.
//
// R1. A connection names a replica and one of its ports (preamble.ts). Only replicas of nodes that are attached here are reached, and only
//     those that are ready, or were until they began to leave, or that the rows offer unready (B7 of balancer.ts).
// R2. In a secure cluster, only the cluster's current nodes may connect (src/platform/pki/tls-listener.ts limits the handshakes).
// R3. Connections from a dead machine are reset, so that replicas release their locks and sessions.
// R4. Under strict isolation, the replica of a closed service needs the cluster's key. Containers can connect to this port, and an older
//     proxy would pass on the connections of any container.

import { timingSafeEqual } from 'node:crypto';
import type { Socket } from 'node:net';
import type { NetworkRowOf } from '../model/network/network-rows.ts';
import { proxyRoles } from '../platform/pki/agent-dialling.ts';
import { TlsListener } from '../platform/pki/tls-listener.ts';
import { verdictOf } from '../platform/pki/tls.ts';
import { type DatagramReader, type Datagrams, framedDatagrams } from './datagrams.ts';
import type { Dialler } from './dialler.ts';
import type { LocalNodes } from './local-nodes.ts';
import { handleRelay, hearRelay, slotsPort } from './preamble.ts';
import { reachabilityLimits } from './reachability.ts';
import type { RelaySecurity } from './relay-security.ts';
import { keepUnderlying, splice } from './splice.ts';
import type { NetworkTable } from './table.ts';

/** How long a silent replica may keep an HTTP connection that the other proxy has closed. */
const abandonedMs = 500;

interface RelayOptions {
  readonly local: Pick<LocalNodes, 'replica'>;
  readonly security: RelaySecurity;
  readonly table: NetworkTable;
  readonly dialler: Pick<Dialler, 'reachability' | 'loopback' | 'members'>;
  readonly serveSlots: (socket: Socket) => void;
}

export class Relay {
  readonly #options: RelayOptions;
  readonly #tlsListener: TlsListener;
  /** A cache, cleared on each change. */
  #relays: readonly NetworkRowOf['node'][] | undefined;

  constructor(options: RelayOptions) {
    this.#options = options;
    options.table.onChange(() => (this.#relays = undefined));
    this.#tlsListener = new TlsListener({ credentials: options.security, isConverting: () => false });
  }

  /** `raw` allows half-open connections. */
  take(raw: Socket): void {
    raw.on('error', () => undefined);
    raw.setNoDelay(true);
    this.#tlsListener.accept(raw, (socket) => {
      if (socket !== raw) keepUnderlying(socket, raw);
      socket.on('error', () => undefined);
      const verdict = verdictOf(socket);
      const isProxy =
        verdict?.kind === 'trusted' && proxyRoles.some((role) => role === verdict.identity.role);
      const { current, isConverting } = this.#options.security;
      const isAdmitted = isProxy && this.#options.dialler.members.admit(socket);
      if (current !== undefined && !isConverting && !isAdmitted) socket.destroy(); // R2
      else void this.#connect(socket, raw);
    });
  }

  close(): void {
    this.#tlsListener.close();
  }

  /** R3. Keep-alive covers a machine that its address does not identify, but only while no data is in flight. */
  #watch(raw: Socket): void {
    raw.setKeepAlive(true, reachabilityLimits.lostMs);
    const from = raw.remoteAddress?.replace(/^::ffff:/, '');
    this.#relays ??= this.#options.table.entries('node').map(([, relay]) => relay);
    const [relay, ...others] = this.#relays.filter(({ address }) => address === from);
    if (relay !== undefined && others.every(({ port }) => port === relay.port))
      this.#options.dialler.reachability.watch(relay, raw);
  }

  #opens(service: string, key = ''): boolean {
    const row = this.#options.table.get('segments', 'all');
    if (row?.closed.includes(service) !== true) return true;
    const [shown, wanted] = [Buffer.from(key), Buffer.from(row.relayKey)];
    return shown.length === wanted.length && timingSafeEqual(shown, wanted);
  }

  async #connect(socket: Socket, raw: Socket): Promise<void> {
    try {
      const { replica: id, port, flow, isUdp, key } = await hearRelay(socket);
      const replica = this.#options.local.replica(id);
      const isOffered = this.#options.table.get('service', replica?.service ?? '')?.unready?.id === id;
      if (replica === undefined || !(replica.wasReady || isOffered))
        throw new Error('this replica is not ready on this machine'); // R1
      if (!this.#opens(replica.service, key))
        throw new Error('strict isolation admits only proxies with the key of this service'); // R4
      this.#watch(raw);
      if (port === slotsPort) {
        handleRelay(socket);
        return this.#options.serveSlots(socket);
      }
      const { loopback } = this.#options.dialler;
      if (isUdp === true)
        return await passDatagrams(socket, (reader) => loopback.openDatagrams(replica, port, flow, reader));
      const target = await loopback.open(replica, port, flow);
      // A proxy never half-closes these: it has abandoned the request, which must not delay a stop.
      if (flow.kind === 'requests')
        target.once('finish', () => target.setTimeout(abandonedMs, () => target.destroy()));
      handleRelay(socket);
      splice(socket, target, () => undefined);
    } catch (error) {
      handleRelay(socket, error);
      socket.end();
      socket.resume();
    }
  }
}

async function passDatagrams(
  socket: Socket,
  open: (reader: DatagramReader) => Promise<Datagrams>,
): Promise<void> {
  const target = await open({
    onDatagram: (datagram) => other.send(datagram),
    onClose: () => other.close(),
  });
  handleRelay(socket);
  const other = framedDatagrams(socket, {
    onDatagram: (datagram) => target.send(datagram),
    onClose: () => target.close(),
  });
}
