// Agents keep the history of a replica only while it runs. The page remembers the histories that it has seen, so that the graphs of a
// service go on through a rollout or a scale-down.

import { limits } from '../../src/lib/limits.ts';
import type { ServiceUsage } from '../../src/protocol/agent/usage.ts';
import type { Series } from '../../src/views/model/graph.ts';

type Figure = 'cpu' | 'memory' | 'eventLoopLagMs';

export class ReplicaHistories {
  #service = '';
  #stepMs = 0;
  #nowMs = 0;
  /** By assignment, of the service that was shown last. `endMs` is the time of its newest values. */
  readonly #seen = new Map<string, ServiceUsage['replicas'][number] & { readonly endMs: number }>();

  add(service: string, { replicas, stepSeconds }: ServiceUsage, nowMs: number): void {
    if (service !== this.#service) this.#seen.clear();
    this.#service = service;
    this.#stepMs = stepSeconds * 1_000;
    this.#nowMs = nowMs;
    for (const one of replicas) this.#seen.set(one.assignment, { ...one, endMs: nowMs });
    for (const [assignment, { endMs }] of this.#seen)
      if (this.#stepsSince(endMs) >= limits.usageStepsMax) this.#seen.delete(assignment);
  }

  /** One series for each replica, or only for `assignment`. All end at the time of the last `add`. */
  series(figure: Figure, assignment?: string): readonly Series[] {
    return [...this.#seen.values()]
      .filter((one) => assignment === undefined || one.assignment === assignment)
      .map((one) => {
        const unknown = Array.from({ length: this.#stepsSince(one.endMs) }, () => null);
        return [...(one[figure] ?? []), ...unknown].slice(-limits.usageStepsMax);
      });
  }

  /** At least 1 for an earlier answer, so that the newest value never counts a replica that is gone. */
  #stepsSince(endMs: number): number {
    return endMs === this.#nowMs ? 0 : Math.max(1, Math.round((this.#nowMs - endMs) / this.#stepMs));
  }
}
