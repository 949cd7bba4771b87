// Handles a connection to a service's port.
//
// C1. If the port's name indicates HTTP, each request is balanced separately (http/front.ts). In other protocols the server may
//     speak first, so a briefly silent client gets a replica, and keeps it unless the client then sends HTTP.
// C2. Every other connection stays with one replica. Replicas are tried until one accepts. If there is none, the connection waits
//     briefly for a restart, or for a sleeping service to wake (http/waiting-room.ts).

import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { proxyLimits } from '../lib/limits.ts';
import type { Backends, Wanted } from './backends.ts';
import { firstToSpeak, speechOf } from './first-bytes.ts';
import { type Flow, flowOf } from './flow.ts';
import type { WaitingRoom } from './http/waiting-room.ts';
import type { Target } from './published-ports.ts';
import { reset, splice } from './splice.ts';
import type { TrafficCounter } from './traffic-counter.ts';

interface ConnectionsOptions {
  readonly backends: Backends;
  readonly waiting: WaitingRoom;
  readonly traffic: Pick<TrafficCounter, 'passed'>;
  readonly http: { take(socket: Socket, target: Target): void };
}

interface Connected {
  readonly replica: Duplex;
  readonly end: () => void;
}

export class Connections {
  readonly #options: ConnectionsOptions;
  #open = 0;

  constructor(options: ConnectionsOptions) {
    this.#options = options;
  }

  take(socket: Socket, target: Target): void {
    socket.on('error', ignore);
    if (this.#open >= proxyLimits.connectionsMax) return void socket.resetAndDestroy();
    this.#open += 1;
    socket.once('close', () => (this.#open -= 1));
    void this.#pass(socket, target);
  }

  async #pass(socket: Socket, target: Target): Promise<void> {
    const { http } = this.#options;
    const speech = /^http(-|$)/.test(target.port)
      ? await speechOf(socket, proxyLimits.firstBytesMs) // C1
      : 'other';
    if (speech === 'gone') return;
    if (speech === 'http') return http.take(socket, target);
    const connected = await this.#connect(socket, target); // C2
    if (connected === undefined) return reset(socket);
    const { replica, end } = connected;
    if (speech === 'silent' && !socket.destroyed && (await firstToSpeak(socket, replica)) === 'client') {
      const later = await speechOf(socket);
      if (later === 'http' || later === 'gone') {
        reset(replica);
        end();
        return later === 'http' ? http.take(socket, target) : undefined;
      }
    }
    if (!socket.destroyed) this.#options.traffic.passed(target.service, socket);
    splice(socket, replica, end);
  }

  async #connect(socket: Socket, target: Target): Promise<Connected | undefined> {
    const { service } = target;
    const { backends, waiting } = this.#options;
    const flow = flowOf('opaque', service, socket);
    const wanted = { ...target, isPublished: flow.origin !== 'cluster' };
    const sinceMs = performance.now();
    for (;;) {
      const refused = new Set<string>();
      const connected = await this.#tryReplicas(wanted, flow, refused);
      if (connected !== undefined) {
        waiting.found(service);
        return connected;
      }
      const againMs = performance.now() + (refused.size > 0 ? proxyLimits.tryAgainMs : 0);
      const mayServe = (): boolean =>
        socket.destroyed || (performance.now() >= againMs && backends.choose(wanted) !== undefined);
      const isWorthIt = await waiting.until(service, mayServe, sinceMs);
      if (!isWorthIt || socket.destroyed) return undefined;
    }
  }

  /** Adds the replicas that refuse the connection to `except`. */
  async #tryReplicas(wanted: Wanted, flow: Flow, except: Set<string>): Promise<Connected | undefined> {
    const { backends } = this.#options;
    while (except.size < proxyLimits.triesMax) {
      const backend = backends.choose({ ...wanted, except });
      if (backend === undefined) return undefined;
      const end = backends.begin(backend);
      try {
        const replica = await backends.open(backend, wanted.port, flow);
        return { replica, end: () => end('served') };
      } catch {
        end('failed');
        except.add(backend.id);
      }
    }
    return undefined;
  }
}

const ignore = (): void => {};
