// Which on-demand services this proxy uses. The leader wakes them, and keeps them awake, by these reports (src/features/autoscaling/scale-to-zero.ts).
//
// D1. The first request for an unused service is reported at once. The service counts as used until a sweep finds nothing open, and
//     nothing begun since the sweep before. So steady traffic causes no reports.
// D2. A sleeping service that is not used is drained: the balancer offers none of its replicas, so they can stop.
// D3. A sleeping model is also drained while all its requests are held, so that a busy model can be swapped out. The report names the
//     generation of the service, because it may arrive after the model has woken and fallen asleep again.

import { present } from '../lib/assert.ts';
import type { Demand } from '../protocol/agent/traffic.ts';
import type { NetworkTable } from './table.ts';

interface Use {
  open: number;
  /** Those of `open` that wait for a replica. */
  held: number;
  isRecent: boolean;
}

export class DemandTracker {
  readonly #table: NetworkTable;
  readonly #onChange: (demand: Demand) => void;
  /** Tracks all services, because one may become on-demand while it has connections. */
  readonly #uses = new Map<string, Use>();
  /** Of on-demand models, in milliseconds since 1970. */
  readonly #lastUsedMs = new Map<string, number>();
  #reported = '';
  #isDue = false;

  constructor(table: NetworkTable, onChange: (demand: Demand) => void) {
    this.#table = table;
    this.#onChange = onChange;
    table.onChange(() => this.#reportSoon());
  }

  get current(): Demand {
    const demand: Demand = { used: {}, drained: [] };
    for (const [service, { onDemand, modelGeneration }] of this.#table.entries('service')) {
      if (onDemand === undefined) continue;
      const use = this.#uses.get(service);
      if (use !== undefined) demand.used[service] = Math.max(1, use.open);
      const isDrained = onDemand === 'asleep' && use?.open === use?.held;
      if (modelGeneration !== undefined) {
        (demand.models ??= {})[service] = {
          lastUsedMs: this.#lastUsedMs.get(service) ?? 0,
          ...(isDrained && { drainedGeneration: modelGeneration }), // D3
        };
      } else if (isDrained && use === undefined) demand.drained.push(service); // D2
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
      this.#uses.set(service, { open: 1, held: 0, isRecent: true });
      if (this.isOnDemand(service)) this.#reportSoon(); // D1
    } else {
      use.open += 1;
      use.isRecent = true;
    }
  }

  end(service: string): void {
    const use = this.#uses.get(service);
    if (use !== undefined) use.open -= 1;
    const row = this.#table.get('service', service);
    if (row?.modelGeneration === undefined) return;
    this.#lastUsedMs.set(service, Date.now());
    if (row.onDemand === 'asleep') this.#reportSoon(); // D3
  }

  /** A request that has begun waits for a replica, until the returned function is called. */
  hold(service: string): () => void {
    const use = present(this.#uses.get(service), 'a held request has begun');
    use.held += 1;
    if (this.#table.get('service', service)?.modelGeneration !== undefined) this.#reportSoon(); // D3
    return () => void (use.held -= 1);
  }

  /** Marks a service as unused if nothing is open, and nothing has begun since the last sweep (D1). */
  sweep(): void {
    for (const [service, use] of this.#uses) {
      if (use.open === 0 && !use.isRecent) {
        this.#uses.delete(service);
        if (this.isOnDemand(service)) this.#reportSoon();
      }
      use.isRecent = false;
    }
    for (const service of this.#lastUsedMs.keys())
      if (!this.isOnDemand(service)) this.#lastUsedMs.delete(service);
  }

  /** Batches the changes of one event-loop turn. */
  #reportSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    setImmediate(() => {
      this.#isDue = false;
      const demand = this.current;
      const names = JSON.stringify([Object.keys(demand.used), demand.drained, demand.models]);
      if (names === this.#reported) return;
      this.#reported = names;
      this.#onChange(demand);
    });
  }
}
