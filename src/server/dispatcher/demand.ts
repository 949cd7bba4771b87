// Which on-demand services the proxies of all nodes use, for src/features/autoscaling/scale-to-zero.ts.
// Owns: the newest report of each node with a session. Reports are never written to the log.

import type { Demand, ServiceDemand } from '../../protocol/agent/traffic.ts';
import type { View } from '../state/view.ts';

interface Report {
  readonly used: ReadonlyMap<string, number>;
  readonly drained: ReadonlySet<string>;
}

export class FleetDemand {
  readonly #view: Pick<View, 'nodes'>;
  /** By node. */
  readonly #reports = new Map<string, Report>();
  readonly #listeners = new Set<(service: string) => void>();

  constructor(view: Pick<View, 'nodes'>) {
    this.#view = view;
  }

  /** Calls `listener` for each service that a report names as used. */
  onUsed(listener: (service: string) => void): void {
    this.#listeners.add(listener);
  }

  onReport(node: string, { used, drained }: Demand): void {
    this.#reports.set(node, { used: new Map(Object.entries(used)), drained: new Set(drained) });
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
    let isDrained = true;
    for (const { metadata, status } of this.#view.nodes.values()) {
      if (status.state === 'down' || status.proxy?.port === undefined) continue;
      const report = this.#reports.get(metadata.name);
      if (report === undefined) return { kind: 'unknown' }; // A proxy keeps serving while its agent is disconnected.
      isDrained &&= report.drained.has(service);
    }
    return { kind: isDrained ? 'drained' : 'idle' };
  }
}
