// UDP sessions. A client keeps its replica until it goes idle, because a protocol may span several datagrams.
//
// U1. At `udpClientsMax` sessions, the least recently active is evicted.
// U2. A session ends when its replica's machine seems dead and another replica is ready. The next datagram starts a new one.

import { proxyLimits } from '../lib/limits.ts';
import type { Balancer } from './balancer.ts';
import type { Datagrams } from './datagrams.ts';
import { flowOf } from './flow.ts';
import type { WaitingRoom } from './http/waiting-room.ts';
import type { Target } from './published-ports.ts';
import type { TrafficCounter } from './traffic-counter.ts';
import { type DatagramClient, endsOf } from './udp-ports.ts';

interface UdpClientsOptions {
  readonly backends: Pick<Balancer, 'choose' | 'begin' | 'openDatagrams' | 'shouldLeave' | 'onSuspicion'>;
  readonly waiting: WaitingRoom;
  readonly traffic: Pick<TrafficCounter, 'opened' | 'add'>;
}

interface Session {
  /** Datagrams that arrived before a replica was connected. */
  readonly waiting: Buffer[];
  readonly idle: NodeJS.Timeout;
  datagrams: Datagrams | undefined;
  isOver: boolean;
  shouldLeave?: () => boolean;
}

export class UdpClients {
  readonly #options: UdpClientsOptions;
  /** By client and destination address, least recently active first. */
  readonly #sessions = new Map<string, Session>();

  constructor(options: UdpClientsOptions) {
    this.#options = options;
    options.backends.onSuspicion(() => {
      for (const [key, session] of this.#sessions)
        if (session.shouldLeave?.() === true) this.#end(key, session); // U2
    });
  }

  take(datagram: Buffer, client: DatagramClient, target: Target): void {
    const key = `${client.to} ${client.address} ${client.port}`;
    const session = this.#sessions.get(key) ?? this.#begin(key, client, target);
    this.#touch(key, session);
    this.#options.traffic.add(target.service, { bytesIn: datagram.length, bytesOut: 0 });
    if (session.datagrams !== undefined) session.datagrams.send(datagram);
    else if (session.waiting.length < proxyLimits.udpWaitingMax) session.waiting.push(datagram);
  }

  /** The ports are closed, so no reply could reach a client. */
  close(): void {
    for (const [key, session] of this.#sessions) this.#end(key, session);
  }

  #begin(key: string, client: DatagramClient, target: Target): Session {
    const [longest] = this.#sessions;
    if (this.#sessions.size >= proxyLimits.udpClientsMax && longest !== undefined) this.#end(...longest); // U1
    const idle = setTimeout(() => this.#end(key, session), proxyLimits.udpIdleMs).unref();
    const session: Session = { waiting: [], idle, datagrams: undefined, isOver: false };
    this.#sessions.set(key, session);
    void this.#connect(key, session, client, target);
    return session;
  }

  async #connect(key: string, session: Session, client: DatagramClient, target: Target): Promise<void> {
    const { backends, waiting, traffic } = this.#options;
    const flow = flowOf('opaque', target.service, endsOf(client));
    const wanted = { ...target, isPublished: flow.origin !== 'cluster' };
    const isSettled = (): boolean => session.isOver || backends.choose(wanted) !== undefined;
    if (!isSettled()) await waiting.until(target.service, isSettled);
    const backend = backends.choose(wanted);
    if (backend === undefined || session.isOver) return this.#end(key, session);
    waiting.found(target.service);
    const end = backends.begin(backend);
    const endTraffic = traffic.opened(target.service);
    const onClose = (isFailure: boolean): void => {
      endTraffic();
      end(isFailure ? 'failed' : 'served');
      this.#end(key, session);
    };
    const onDatagram = (datagram: Buffer): void => {
      this.#touch(key, session);
      traffic.add(target.service, { bytesIn: 0, bytesOut: datagram.length });
      client.answer(datagram);
    };
    try {
      const datagrams = await backends.openDatagrams(backend, target.port, flow, { onDatagram, onClose });
      if (session.isOver) return datagrams.close();
      session.datagrams = datagrams;
      session.shouldLeave = () => backends.shouldLeave(backend, target);
      for (const datagram of session.waiting.splice(0)) datagrams.send(datagram);
    } catch {
      onClose(true);
    }
  }

  #touch(key: string, session: Session): void {
    if (session.isOver) return;
    session.idle.refresh();
    this.#sessions.delete(key);
    this.#sessions.set(key, session);
  }

  #end(key: string, session: Session): void {
    if (session.isOver) return;
    session.isOver = true;
    clearTimeout(session.idle);
    this.#sessions.delete(key);
    session.datagrams?.close();
  }
}
