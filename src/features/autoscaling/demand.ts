// Which on-demand services the proxies of all nodes use, for scale-to-zero.ts.
// Owns: the newest report of each node with a session. Reports are never written to the log.

import type { Demand, ServiceDemand } from '../../protocol/agent/traffic.ts';
import type { View } from '../../server/state/view.ts';

interface Report {
  readonly used: ReadonlyMap<string, number>;
  readonly drained: ReadonlySet<string>;
  readonly models: ReadonlyMap<string, NonNullable<Demand['models']>[string]>;
}

export class FleetDemand {
  readonly #view: Pick<View, 'nodes' | 'services'>;
  /** By node. */
  readonly #reports = new Map<string, Report>();
  readonly #listeners = new Set<(service: string) => void>();

  constructor(view: Pick<View, 'nodes' | 'services'>) {
    this.#view = view;
  }

  /** Calls `listener` for each service that a report names as used. */
  onUsed(listener: (service: string) => void): void {
    this.#listeners.add(listener);
  }

  onReport(node: string, { used, drained, models = {} }: Demand): void {
    this.#reports.set(node, {
      used: new Map(Object.entries(used)),
      drained: new Set(drained),
      models: new Map(Object.entries(models)),
    });
    for (const service of Object.keys(used)) for (const listener of this.#listeners) listener(service);
  }

  forget(node: string): void {
    this.#reports.delete(node);
  }

  of(service: string): ServiceDemand {
    for (const [node, { used }] of this.#reports) {
      const requests = used.get(service);
      if (requests !== undefined) return { kind: 'used', node, requests };
    }
    // A proxy keeps serving while its agent is disconnected.
    if (this.#expectedReports().includes(undefined)) return { kind: 'unknown' };
    return { kind: this.isDrained(service) ? 'drained' : 'idle' };
  }

  /** No proxy has a request at a replica of `service`, or will send one. Proxies may hold requests for a model. */
  isDrained(service: string): boolean {
    const generation = this.#view.services.get(service)?.metadata.generation ?? 0;
    return this.#expectedReports().every(
      (report) =>
        report?.drained.has(service) === true ||
        report?.models.get(service)?.drainedGeneration === generation,
    );
  }

  /** When the last request to a model ended, in milliseconds since 1970; 0 if no proxy remembers one. */
  lastUsedMs(service: string): number {
    return Math.max(
      0,
      ...[...this.#reports.values()].map(({ models }) => models.get(service)?.lastUsedMs ?? 0),
    );
  }

  /** One for each node with a proxy; undefined if it has not reported. */
  #expectedReports(): readonly (Report | undefined)[] {
    return [...this.#view.nodes.values()]
      .filter(({ status }) => status.state !== 'down' && status.proxy?.port !== undefined)
      .map(({ metadata }) => this.#reports.get(metadata.name));
  }
}
