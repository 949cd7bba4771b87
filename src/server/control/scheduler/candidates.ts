// The nodes during one scheduling pass: their standings, minus what the pass has placed (D1 of scheduler.ts).
// Most passes visit few nodes, so candidates are created on demand.

import { present } from '../../../lib/assert.ts';
import type { Service } from '../../../model/objects.ts';
import { milli, type FreeCapacity, freeWith } from '../../../model/scheduling/fit.ts';
import type { Standing, StandingsNow, Use } from './standings.ts';

export interface Candidate {
  readonly standing: Standing;
  free: FreeCapacity;
  use: Use;
  /** The service of each replica that the pass has placed on it. */
  readonly placed: Service[];
}

export class Candidates {
  readonly now: StandingsNow;
  /** By position. */
  readonly #made = new Map<number, Candidate>();
  /** Nodes of the replicas placed in this pass, by service. */
  readonly #placed = new Map<string, Candidate[]>();

  constructor(now: StandingsNow) {
    this.now = now;
  }

  at(position: number): Candidate {
    const made = this.#made.get(position);
    if (made !== undefined) return made;
    const standing = present(this.now.byName[position], 'a position has a standing');
    const candidate = { standing, free: standing.free, use: standing.use, placed: [] };
    this.#made.set(position, candidate);
    return candidate;
  }

  on(node: string): Candidate | undefined {
    const position = this.now.positions.get(node);
    return position === undefined ? undefined : this.at(position);
  }

  /** One candidate per replica of `service` placed in this pass. */
  placedFor(service: string): readonly Candidate[] {
    return this.#placed.get(service) ?? [];
  }

  /** Places a replica of `service`. */
  add(candidate: Candidate, service: Service): void {
    const { cpu, memory } = service.spec.resources;
    candidate.free = freeWith(candidate.free, service);
    candidate.placed.push(service);
    const { use } = candidate;
    candidate.use = {
      milliCpu: use.milliCpu + milli(cpu),
      memory: use.memory + memory,
      replicas: use.replicas + 1,
    };
    const placed = this.#placed.get(service.metadata.name);
    if (placed === undefined) this.#placed.set(service.metadata.name, [candidate]);
    else placed.push(candidate);
  }
}
