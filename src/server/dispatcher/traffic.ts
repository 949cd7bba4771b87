// Traffic through the proxies of all nodes, as reported by their agents.
// Owns: the totals since this leader was elected, and each node's newest report. They are never written to
// the log.

import type { ServiceTraffic, Traffic } from '../../protocol/agent/traffic.ts';
import type { View } from '../state/view.ts';

interface TrafficOptions {
  readonly view: Pick<View, 'services'>;
  /** Monotonic. */
  readonly nowMs: () => number;
}

interface Told {
  readonly traffic: Traffic;
  readonly atMs: number;
}

/** A report that is older says nothing of now. */
const freshMs = 30_000;

export class FleetTraffic {
  readonly #options: TrafficOptions;
  readonly #told = new Map<string, Told>();
  /** By service. */
  readonly #sums = new Map<string, ServiceTraffic>();

  constructor(options: TrafficOptions) {
    this.#options = options;
  }

  onTold(node: string, traffic: Traffic): void {
    const { view, nowMs } = this.#options;
    this.#told.set(node, { traffic, atMs: nowMs() });
    for (const [service, one] of Object.entries(traffic.services)) {
      if (view.services.get(service) === undefined) continue; // a proxy tells of it once more after its end
      const before = this.#sums.get(service);
      this.#sums.set(service, before === undefined ? one : sumOf(before, one));
    }
  }

  forget(node: string): void {
    this.#told.delete(node);
  }

  /** Undefined: no proxy tells. */
  requestsPerSecond(service: string): number | undefined {
    const fresh = this.#fresh();
    if (fresh.length === 0) return undefined;
    return fresh.reduce((sum, { seconds, services }) => {
      const answers = services[service]?.answers ?? [];
      return sum + answers.reduce((total, count) => total + count, 0) / Math.max(seconds, 1);
    }, 0);
  }

  /** Open now, through all proxies. */
  connections(service: string): number {
    return this.#fresh().reduce((sum, { services }) => sum + (services[service]?.connections ?? 0), 0);
  }

  /** By name, since this leader began. Those of services that are gone end here. */
  get sums(): ReadonlyMap<string, ServiceTraffic> {
    const { services } = this.#options.view;
    for (const service of this.#sums.keys()) {
      if (services.get(service) === undefined) this.#sums.delete(service);
    }
    return this.#sums;
  }

  #fresh(): readonly Traffic[] {
    const nowMs = this.#options.nowMs();
    return [...this.#told.values()].flatMap(({ traffic, atMs }) =>
      nowMs - atMs <= freshMs ? [traffic] : [],
    );
  }
}

const sumOf = (a: ServiceTraffic, b: ServiceTraffic): ServiceTraffic => ({
  answers: a.answers.map((count, at) => count + (b.answers[at] ?? 0)),
  latencies: a.latencies.map((count, at) => count + (b.latencies[at] ?? 0)),
  latencyMs: a.latencyMs + b.latencyMs,
  connections: b.connections,
  bytesIn: a.bytesIn + b.bytesIn,
  bytesOut: a.bytesOut + b.bytesOut,
});
