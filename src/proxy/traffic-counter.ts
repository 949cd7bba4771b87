// Counts traffic per service between reports to an agent (src/protocol/agent/traffic.ts).

import type { Socket } from 'node:net';
import { latencyBoundsMs, type ServiceTraffic, type Traffic } from '../protocol/agent/traffic.ts';
import type { Answered, Observer } from './observer.ts';

type Counted = { -readonly [Key in keyof ServiceTraffic]: ServiceTraffic[Key] };

/** A connection whose bytes are passed on as they are. */
interface Passing {
  readonly service: string;
  readonly socket: Socket;
  bytesIn: number;
  bytesOut: number;
}

export class TrafficCounter implements Observer {
  readonly #nowMs: () => number;
  readonly #services = new Map<string, Counted>();
  readonly #passing = new Set<Passing>();
  #sinceMs: number;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
    this.#sinceMs = nowMs();
  }

  answered({ service, status, durationMs, bytesIn, bytesOut }: Answered): void {
    if (service === undefined) return;
    this.add(service, { bytesIn, bytesOut });
    const counted = this.#of(service);
    const digit = Math.floor(status / 100) - 1;
    if (counted.answers[digit] === undefined) return; // the client was gone
    counted.answers[digit] += 1;
    const slower = latencyBoundsMs.findIndex((boundMs) => durationMs <= boundMs);
    const at = slower === -1 ? latencyBoundsMs.length : slower;
    counted.latencies[at] = (counted.latencies[at] ?? 0) + 1;
    counted.latencyMs += durationMs;
  }

  opened(service: string): () => void {
    this.#of(service).connections += 1;
    let isOpen = true;
    return () => {
      if (isOpen) this.#of(service).connections -= 1;
      isOpen = false;
    };
  }

  add(service: string, { bytesIn, bytesOut }: Pick<ServiceTraffic, 'bytesIn' | 'bytesOut'>): void {
    const counted = this.#of(service);
    counted.bytesIn += bytesIn;
    counted.bytesOut += Math.max(0, bytesOut); // bytes buffered for a client that left had been counted as sent
  }

  /** Counts the bytes of a connection until it is closed. */
  passed(service: string, socket: Socket): void {
    const end = this.opened(service);
    const passing = { service, socket, bytesIn: 0, bytesOut: 0 };
    this.#passing.add(passing);
    socket.once('close', () => {
      this.#count(passing);
      this.#passing.delete(passing);
      end();
    });
  }

  /** Since the last call. */
  take(): Traffic {
    for (const passing of this.#passing) this.#count(passing);
    const nowMs = this.#nowMs();
    const seconds = (nowMs - this.#sinceMs) / 1_000;
    const services = Object.fromEntries(this.#services);
    this.#sinceMs = nowMs;
    this.#services.clear();
    for (const [service, { connections }] of Object.entries(services)) {
      if (connections > 0) this.#services.set(service, { ...nothing(), connections });
    }
    return { seconds, services };
  }

  #count(passing: Passing): void {
    const { bytesRead, bytesWritten } = passing.socket;
    this.add(passing.service, {
      bytesIn: bytesRead - passing.bytesIn,
      bytesOut: bytesWritten - passing.bytesOut,
    });
    passing.bytesIn = bytesRead;
    passing.bytesOut = bytesWritten;
  }

  #of(service: string): Counted {
    let counted = this.#services.get(service);
    if (counted === undefined) {
      counted = nothing();
      this.#services.set(service, counted);
    }
    return counted;
  }
}

const nothing = (): Counted => ({
  answers: [0, 0, 0, 0, 0],
  latencies: Array.from({ length: latencyBoundsMs.length + 1 }, () => 0),
  latencyMs: 0,
  connections: 0,
  bytesIn: 0,
  bytesOut: 0,
});
