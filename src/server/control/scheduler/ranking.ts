// Ranks the nodes that fit a replica, by the strategy of its service. The rules are D2, D7, D10 and D14 of
// scheduler.ts.

import { present, unreachable } from '../../../lib/assert.ts';
import { rememberLast } from '../../../lib/remember-last.ts';
import type { Node, Service, ServiceSpec } from '../../../model/objects.ts';
import type { Score } from './plugin-scores.ts';
import { byUse, putInOrder, type Rank, type Standing, type Use } from './standings.ts';

/** The properties of a node that determine its rank for one service. */
export interface Ranked {
  readonly candidate: { readonly standing: Standing; readonly use: Use };
  /** Replicas of the service on this node. */
  readonly own: number;
  /** Shared by all nodes with the same value of `spreadBy`. */
  readonly value: { readonly own: number };
}

/** `fitting` is sorted by name, so the first name wins a tie. */
export function choose<T extends Ranked>(
  fitting: readonly T[],
  service: Service,
  index: number,
  memoryRankOf: (place: T) => number = () => 0,
): T | undefined {
  const { strategy } = service.spec.placement;
  // Before usage, because fetching a named file takes minutes.
  const byFiles = (a: T, b: T): number =>
    filesOn(b.candidate.standing.node, service.spec) - filesOn(a.candidate.standing.node, service.spec);
  const rankOfBest = rememberLast(memoryRankOf);
  const byMemory = (place: T, best: T): number => memoryRankOf(place) - rankOfBest(best);
  switch (strategy) {
    case 'spread':
      return first(
        fitting,
        (a, b) =>
          bySpread(a, b) || byFiles(a, b) || byMemory(a, b) || byUse(a.candidate.use, b.candidate.use),
      );
    case 'binpack':
      return first(
        fitting,
        (a, b) =>
          a.value.own - b.value.own ||
          byFiles(a, b) ||
          byMemory(a, b) ||
          byUse(b.candidate.use, a.candidate.use),
      );
    case 'roundRobin': {
      const fewest = fitting.reduce((least, { value }) => Math.min(least, value.own), Infinity);
      const usable = fitting.filter(({ value }) => value.own === fewest);
      return usable[index % Math.max(1, usable.length)];
    }
    default:
      return unreachable(strategy);
  }
}

export function highestScored<T extends Ranked>(
  places: readonly T[],
  score: Score | undefined,
): readonly T[] {
  if (score === undefined) return places;
  const order = byScore(score);
  const best = first(places, order);
  return best === undefined ? [] : places.filter((place) => order(place, best) === 0);
}

export const byScore =
  (score: Score) =>
  (a: Ranked, b: Ranked): number =>
    a.value.own - b.value.own ||
    score(b.candidate.standing.name, b.own) - score(a.candidate.standing.name, a.own);

/** Orders by replica count of the service: first per value of `spreadBy`, then per node. */
export const bySpread = (a: Ranked, b: Ranked): number => a.value.own - b.value.own || a.own - b.own;

/** The minimum by `order`. Sorting would be several times slower. */
function first<T>(places: readonly T[], order: (a: T, b: T) => number): T | undefined {
  let best = places[0];
  for (const place of places) if (best !== undefined && order(place, best) < 0) best = place;
  return best;
}

interface Ranking<T> {
  /** All nodes, ordered by their use at the start of the pass. */
  readonly byUse: readonly Rank[];
  /** The `spreadBy` counters of all nodes. */
  readonly values: readonly Ranked['value'][];
  readonly placeAt: (position: number) => T;
  /** Once false for a node, it stays false. */
  readonly fits: (place: T) => boolean;
}

/**
 * Gives the same results as `choose` for the strategy `spread`, but usually visits only a few nodes, because
 * it keeps them sorted by usage. Within a pass usage only grows, so a stale rank is too early, and is moved
 * back when it is reached.
 */
export class LeastUsed<T extends Ranked> {
  readonly #ranking: Ranking<T>;
  /** Excludes nodes that are known not to fit. */
  readonly #ranks: Rank[];
  /** A superset of the values of `#ranks`. */
  #values: readonly Ranked['value'][];

  constructor(ranking: Ranking<T>) {
    this.#ranking = ranking;
    this.#ranks = ranking.byUse.slice();
    this.#values = ranking.values;
  }

  choose(isOpen: (place: T) => boolean): T | undefined {
    const { fits, placeAt } = this.#ranking;
    const ranks = this.#ranks;
    const before = ranks.length;
    let fewest = Infinity;
    for (const { own } of this.#values) fewest = Math.min(fewest, own);
    let best: T | undefined;
    for (let at = 0; at < ranks.length; at += 1) {
      const place = this.#upToDate(at);
      if ((best !== undefined && bySpread(place, best) >= 0) || !isOpen(place)) continue;
      if (!fits(place)) {
        ranks.splice(at, 1);
        at -= 1;
        continue;
      }
      best = place;
      if (best.own === 0 && best.value.own === fewest) return best;
    }
    // A value without a fitting node would make every choice visit all nodes.
    if (ranks.length < before)
      this.#values = [...new Set(ranks.map(({ position }) => placeAt(position).value))];
    return best;
  }

  /** The node that belongs at `at`, provided that all earlier ranks are up to date. */
  #upToDate(at: number): T {
    const ranks = this.#ranks;
    for (;;) {
      const { position, use } = present(ranks[at], 'ranks only move');
      const place = this.#ranking.placeAt(position);
      if (use === place.candidate.use) return place;
      const rank = { position, use: place.candidate.use };
      ranks.splice(at, 1);
      putInOrder(ranks, rank);
    }
  }
}

/** How many of a service's named files a node has. */
const filesOn = (node: Node, { namedFiles }: Pick<ServiceSpec, 'namedFiles'>): number =>
  namedFiles?.filter(({ sha256 }) => node.status.files?.includes(sha256)).length ?? 0;
