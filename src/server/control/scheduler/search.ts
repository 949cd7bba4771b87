// The search for a node, shared within one scheduling pass by all services with the same requirements (D6 of
// scheduler.ts). A node is evaluated when it is first visited, and again when its free capacity has shrunk.
// Replicas and barriers are those of one service at a time.

import { present } from '../../../lib/assert.ts';
import type { FitFilter, FreeCapacity } from '../../../model/scheduling/fit.ts';
import type { Candidate, Candidates } from './candidates.ts';
import { LeastUsed, type Ranked } from './ranking.ts';

export type Reason = Pick<FitFilter, 'explain'>;

/** A node from the point of view of one service. */
export interface Place extends Ranked {
  readonly candidate: Candidate;
  own: number;
  readonly value: { own: number };
  /** The free capacity at its last evaluation. */
  evaluated: FreeCapacity | undefined;
  /** Why no service with these requirements fits. */
  misfit: Reason | undefined;
  /** Why this service may not use a node that others may. */
  barrier: Reason | undefined;
}

export interface SearchOptions {
  readonly candidates: Candidates;
  readonly spreadBy: string | undefined;
  /** Why no service with these requirements fits the node in its current state. */
  readonly misfit: (candidate: Candidate) => Reason | undefined;
  /** Nodes that would fit if their agents were connected. */
  readonly awaited: readonly Candidate[];
}

export class Search {
  readonly awaited: readonly Place[];
  readonly #options: SearchOptions;
  /** By position. */
  readonly #places = new Map<number, Place>();
  /** By the value of `spreadBy`. */
  readonly #values = new Map<string | undefined, Place['value']>();
  #all: readonly Place[] | undefined;
  #leastUsed: LeastUsed<Place> | undefined;
  /** A place for each replica of the service. */
  #counted: Place[] = [];
  #barred: Place[] = [];

  constructor(options: SearchOptions) {
    const { candidates, spreadBy, awaited } = options;
    this.#options = options;
    for (const value of spreadBy === undefined ? [undefined] : candidates.now.valuesOf(spreadBy))
      this.#values.set(value, { own: 0 });
    this.awaited = awaited.map((candidate) => this.placeOf(candidate));
  }

  placeOf({ standing }: Candidate): Place {
    return this.#placeAt(standing.position);
  }

  placeOn(node: string): Place | undefined {
    const position = this.#options.candidates.now.positions.get(node);
    return position === undefined ? undefined : this.#placeAt(position);
  }

  /** Sorted by name. */
  get all(): readonly Place[] {
    this.#all ??= this.#options.candidates.now.byName.map(({ position }) => this.#placeAt(position));
    return this.#all;
  }

  /** The places that can take a replica of the service, sorted by name. */
  usable(): readonly Place[] {
    return this.all.filter((place) => isOpen(place) && this.#fits(place));
  }

  /** The best usable place under the `spread` strategy. */
  leastUsed(): Place | undefined {
    this.#leastUsed ??= new LeastUsed({
      byUse: this.#options.candidates.now.byUse,
      values: [...this.#values.values()],
      placeAt: (position) => this.#placeAt(position),
      fits: (place) => this.#fits(place),
    });
    return this.#leastUsed.choose(isOpen);
  }

  /** For each reason, the number of nodes that it excludes. */
  reasons(): ReadonlyMap<Reason, number> {
    const barriers = this.all.map((place) => (this.#fits(place) ? place.barrier : undefined));
    const counts = new Map<Reason, number>();
    for (const reason of [...this.all.map(({ misfit }) => misfit), ...barriers])
      if (reason !== undefined) counts.set(reason, (counts.get(reason) ?? 0) + 1);
    return counts;
  }

  get hasReplicas(): boolean {
    return this.#counted.length > 0;
  }

  /** Counts a replica of the service on `place`. */
  count(place: Place): void {
    addReplicas(place, 1);
    this.#counted.push(place);
  }

  /** While `evaluate` runs, one replica on each of `places` does not count. */
  without<T>(places: readonly Place[], evaluate: () => T): T {
    for (const place of places) addReplicas(place, -1);
    const result = evaluate();
    for (const place of places) addReplicas(place, 1);
    return result;
  }

  bar(place: Place, barrier: Reason): void {
    place.barrier = barrier;
    this.#barred.push(place);
  }

  /** Resets replica counts and barriers for the next service. */
  clear(): void {
    for (const place of this.#counted) addReplicas(place, -1);
    for (const place of this.#barred) place.barrier = undefined;
    this.#counted = [];
    this.#barred = [];
  }

  #fits(place: Place): boolean {
    const { candidate } = place;
    if (place.misfit === undefined && place.evaluated !== candidate.free) {
      place.misfit = this.#options.misfit(candidate);
      place.evaluated = candidate.free;
    }
    return place.misfit === undefined;
  }

  #placeAt(position: number): Place {
    const made = this.#places.get(position);
    if (made !== undefined) return made;
    const { candidates, spreadBy } = this.#options;
    const candidate = candidates.at(position);
    const label = spreadBy === undefined ? undefined : candidate.standing.node.metadata.labels[spreadBy];
    const value = present(this.#values.get(label), 'the values of all nodes are known');
    const place = { candidate, own: 0, value, evaluated: undefined, misfit: undefined, barrier: undefined };
    this.#places.set(position, place);
    return place;
  }
}

export const isOpen = ({ barrier }: Place): boolean => barrier === undefined;

function addReplicas(place: Place, more: number): void {
  place.own += more;
  place.value.own += more;
}
