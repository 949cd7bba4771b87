// Which on-demand services this proxy uses. The leader wakes them, and keeps them awake, by these reports (src/features/autoscaling/scale-to-zero.ts).
//
// D1. The first request for an unused service is reported at once. The service counts as used until a sweep finds nothing open, and
//     nothing begun since the sweep before. So steady traffic causes no reports.
// D2. A sleeping service that is not used is drained: the balancer offers none of its replicas, so they can stop.

import type { Demand } from '../protocol/agent/traffic.ts';
import type { NetworkTable } from './table.ts';

interface Use {
  open: number;
  isRecent: boolean;
}

export class DemandTracker {
  readonly #table: NetworkTable;
  readonly #onChange: (demand: Demand) => void;
  /** Tracks all services, because one may become on-demand while it has connections. */
  readonly #uses = new Map<string, Use>();
  #reported = '';
  #isDue = false;

  constructor(table: NetworkTable, onChange: (demand: Demand) => void) {
    this.#table = table;
    this.#onChange = onChange;
    table.onChange(() => this.#reportSoon());
  }

  get current(): Demand {
    const demand: Demand = { used: {}, drained: [] };
    for (const [service, { onDemand }] of this.#table.entries('service')) {
      if (onDemand === undefined) continue;
      const use = this.#uses.get(service);
      if (use !== undefined) demand.used[service] = Math.max(1, use.open);
      else if (onDemand === 'asleep') demand.drained.push(service); // D2
    }
    return demand;
  }

  isOnDemand(service: string): boolean {
    return this.#table.get('service', service)?.onDemand !== undefined;
  }

  /** A request or a connection waits for a replica, or is passed to one. Call {@link end} once for it. */
  begin(service: string): void {
    const use = this.#uses.get(service);
    if (use === undefined) {
      this.#uses.set(service, { open: 1, isRecent: true });
      if (this.isOnDemand(service)) this.#reportSoon(); // D1
    } else {
      use.open += 1;
      use.isRecent = true;
    }
  }

  end(service: string): void {
    const use = this.#uses.get(service);
    if (use !== undefined) use.open -= 1;
  }

  /** D1. */
  sweep(): void {
    for (const [service, use] of this.#uses) {
      if (use.open === 0 && !use.isRecent) {
        this.#uses.delete(service);
        if (this.isOnDemand(service)) this.#reportSoon();
      }
      use.isRecent = false;
    }
  }

  /** Batches the changes of one event-loop turn. */
  #reportSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    setImmediate(() => {
      this.#isDue = false;
      const demand = this.current;
      const names = JSON.stringify([Object.keys(demand.used), demand.drained]);
      if (names === this.#reported) return;
      this.#reported = names;
      this.#onChange(demand);
    });
  }
}
