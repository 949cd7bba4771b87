// The scheduler chooses a node for a replica, or explains why no node fits.
// Owns: one pass over the nodes of the view. Does not own: the filters (protocol/fit.ts), which apply checks again, and the
// order of the nodes that fit (ranking.ts).
//
// D1. What was placed in a pass, or is on its way to be applied, is subtracted before the next replica is placed.
// D2. The same view and the same questions give the same answers: ties are broken by name.
// D3. A node without a live session takes nothing, whatever its row says. That is asked first: a new leader has no sessions yet, and
//     all replicas of the cluster may be missing.
// D4. Replicas of a service that are to be replaced hold their room, but do not count when the service is spread: a rollout
//     ends as evenly as it began.
// D5. A node on which the service could not start for a reason of the node is avoided (protocol/avoidance.ts).
// D6. Within a pass rooms only shrink. So all nodes are judged once for all services that ask the same of them, and afterwards the
//     chosen one alone. For each service, only the nodes are judged on which it stands or failed.
// D7. With `spreadBy`, a replica goes to the value of that label with the fewest replicas of its service, and there to a node by the
//     strategy. Nodes without the label count as one value.
// D8. Room that is being freed for a replica (preemption.ts) is not given to one of lower priority.
// D9. A replica waits for a node whose agent may return any moment, if it fits only there or would be spread better: the first agents
//     that find a new leader do not take everything. The wait ends when the node is connected, or is not ready any more.
// D10. Scores of a plugin rank the nodes that fit, after `spreadBy` and before the strategy. They never make a node fit.

import { type AvoidedNode, avoidedNodes, failuresOfNodes } from '../protocol/avoidance.ts';
import { nodeOfIndex } from '../protocol/every-node.ts';
import {
  commonFilters,
  fitKey,
  type FitFilter,
  isWantOfRoom,
  milli,
  misfit,
  ownFilters,
  type Room,
  roomWith,
  roomWithout,
} from '../protocol/fit.ts';
import type { Assignment, Node, Service } from '../protocol/objects.ts';
import { isLive, priorityOf } from '../protocol/replica.ts';
import type { View } from '../state/view.ts';
import type { PluginScores } from './plugin-scores.ts';
import { byScore, bySpread, choose, highestScored, LeastUsed } from './ranking.ts';
import { isLeaving } from './slots.ts';
import { type Demand, type Standing, Standings, type Use } from './standings.ts';

export type Placement = { readonly kind: 'placed'; readonly node: string } | Unplaced;

interface Unplaced {
  readonly kind: 'unplaced';
  /** As `2 node(s) lack cpu, 1 node(s) are not ready`. */
  readonly explanation: string;
  /** Some node would have room if others gave theirs back. */
  readonly lacksRoom: boolean;
  /** The agent of some ready node may connect any moment: a new leader has no sessions yet. */
  readonly isProvisional: boolean;
  /** Such a node will take the replica (D9): nothing has to make room for it. */
  readonly isDeferred?: true;
}

/** A replica that was planned, and whose command has not settled. */
export interface Reservation {
  readonly service: string;
  readonly serviceUid: string;
  readonly revision: number;
  readonly index: number;
  readonly node: string;
}

/** A node as this pass goes on (D1). */
interface Candidate {
  readonly standing: Standing;
  /** In the order of names. */
  readonly position: number;
  room: Room;
  use: Use;
}

interface Candidates {
  /** In the order of names (D2). */
  readonly list: readonly Candidate[];
  readonly positions: ReadonlyMap<string, number>;
}

type Reason = Pick<FitFilter, 'explain'>;

/** A node as one service finds it. */
interface Place {
  readonly candidate: Candidate;
  /** The room in which the service was judged. */
  room: Room;
  /** Replicas of the service on this node. */
  own: number;
  /** Nodes with the same value of `spreadBy` share it. */
  readonly value: { own: number };
  /** It has room for any such service. */
  fits: boolean;
  /** Why this service may not use a node that others may. */
  barrier: Reason | undefined;
}

/** The nodes as one service finds them, and others that ask the same of nodes. */
interface Search {
  /** The one whose replicas are counted in `places`. */
  service: Service | undefined;
  /** Where they stand: a place for each. */
  counted: Place[];
  /** Those with a barrier. */
  barred: Place[];
  /** All nodes, in the order of names (D2). */
  readonly places: readonly Place[];
  /** Those that fitted at first, once a service is spread over them. */
  leastUsed: LeastUsed<Place> | undefined;
  /** Nodes that would fit, were their agents connected (D9). */
  readonly awaited: readonly Place[];
  /** Of the other nodes. */
  readonly reasons: Map<Reason, number>;
}

const hasSession: Reason = {
  explain: (count) => `${count} node(s) have no live session`,
};
const hasStarted: Reason = {
  explain: (count) => `${count} node(s) could not start it`,
};

/** As much of the state as a pass reads. */
export interface SchedulingView extends Pick<View, 'nodes' | 'assignmentsOfNode' | 'assignmentsOfService'> {
  readonly services: Pick<View['services'], 'get'>;
}

/** Room that is being freed for a replica of `service` on `node`. */
export interface Claim {
  readonly service: Service;
  readonly node: string;
}

/** A node that lacks nothing but room. */
export interface FullNode {
  readonly node: string;
  readonly room: Room;
  readonly assignments: readonly Assignment[];
}

export interface SchedulingOptions {
  readonly view: SchedulingView;
  /** Names of the nodes with a live session. */
  readonly liveNodes: ReadonlySet<string>;
  readonly reservations: readonly Reservation[];
  /** By the name of the service that claims; may change during the pass. */
  readonly claims?: ReadonlyMap<string, Claim>;
  /** Milliseconds since 1970. */
  readonly wallMs: number;
  /** Of earlier passes over the same view, and told of its changes. */
  readonly standings?: Standings;
  /** D10. Default: the strategy decides alone. */
  readonly scores?: Pick<PluginScores, 'of'> | undefined;
}

export class SchedulingPass {
  readonly #options: SchedulingOptions;
  readonly #standings: Standings;
  #candidates: Candidates | undefined;
  /** Nodes of the replicas placed in this pass, by service. */
  readonly #placed = new Map<string, Candidate[]>();
  /** By what the service asks of nodes (D6). */
  readonly #searches = new Map<string, Search>();
  /** The last one that was used. */
  #search: Search | undefined;
  readonly #troubled = new Map<Service, ReadonlySet<string>>();
  #leaving: ReadonlyMap<string, readonly Assignment[]> | undefined;

  constructor(options: SchedulingOptions) {
    this.#options = options;
    this.#standings = options.standings ?? new Standings();
  }

  /** Milliseconds since 1970. */
  get wallMs(): number {
    return this.#options.wallMs;
  }

  /** A node for replica `index` of `service` in the place of `replaced`; it counts as placed from here on. */
  place(service: Service, index: number, replaced: readonly Assignment[] = []): Placement {
    const search = this.#searchFor(service);
    const wanted = { index, replaced };
    const chosen = this.#choose(search, service, wanted);
    if (this.#isBetterSoon(search, chosen, service, wanted)) {
      return { ...this.#unplaced(search, service, index), isDeferred: true };
    }
    if (chosen === undefined) return this.#unplaced(search, service, index);
    this.#add(chosen.candidate, service);
    count(chosen, 1);
    search.counted.push(chosen);
    this.#maybeBar(search, service, chosen);
    return { kind: 'placed', node: nameOf(chosen) };
  }

  /** The same, were the assignments `freed` gone; nothing is placed. */
  wouldPlace(service: Service, index: number, freed: readonly Assignment[]): Placement {
    const search = this.#searchFor(service);
    const wanted = { index, replaced: freed };
    const chosen = this.#choose(search, service, wanted);
    if (chosen !== undefined) return { kind: 'placed', node: nameOf(chosen) };
    // No node has room as it is: only those can have room on which something is freed.
    const fitting: Place[] = [];
    for (const [node, gone] of byNode(freed)) {
      const place = this.#placeOn(search, node);
      if (place === undefined) continue;
      const room = gone.reduce(roomWithout, place.candidate.room);
      if (this.#misfit(service, place.candidate, room) === undefined) fitting.push(place);
    }
    fitting.sort((a, b) => a.candidate.position - b.candidate.position);
    const best = this.#best(search, fitting, service, wanted);
    return best === undefined
      ? this.#unplaced(search, service, index)
      : { kind: 'placed', node: nameOf(best) };
  }

  /** Nodes on which replica `index` of `service` would fit if others gave enough room back. */
  fullNodes(service: Service, index: number): readonly FullNode[] {
    const { places } = this.#searchFor(service);
    return permitted(places, service, index).flatMap(({ candidate }) => {
      const reason = this.#misfit(service, candidate, candidate.room);
      if (reason === undefined || !isWantOfRoom(reason)) return [];
      const { name, assignments } = candidate.standing;
      return { node: name, room: candidate.room, assignments };
    });
  }

  /** Nodes that `service` avoids, and why (D5). */
  avoided(service: Service): ReadonlyMap<string, AvoidedNode> {
    return avoidedNodes(service, this.#options.wallMs);
  }

  /** By node: replicas whose room will be free. They are being stopped, or a rollout that goes on replaces them. */
  get leaving(): ReadonlyMap<string, readonly Assignment[]> {
    const { view } = this.#options;
    const standing = (): readonly Assignment[] =>
      this.#all().list.flatMap((candidate) => candidate.standing.assignments);
    this.#leaving ??= byNode(
      standing().filter((row) => {
        const { service } = row.spec;
        return isLeaving(row, view.services.get(service), () => view.assignmentsOfService(service));
      }),
    );
    return this.#leaving;
  }

  #choose(search: Search, service: Service, wanted: Wanted): Place | undefined {
    if (service.spec.placement.strategy === 'roundRobin') {
      for (const place of search.places) if (place.fits) this.#stillFits(search, service, place); // whose turn it is depends on all
    }
    for (;;) {
      const chosen = this.#bestOfAll(search, service, wanted);
      if (chosen === undefined || this.#stillFits(search, service, chosen)) return chosen;
    }
  }

  /** D9. */
  #isBetterSoon(search: Search, chosen: Place | undefined, service: Service, wanted: Wanted): boolean {
    if (search.awaited.length === 0) return false;
    const awaited = permitted(search.awaited, service, wanted.index).filter(isOpen);
    if (chosen === undefined) return awaited.length > 0;
    const score = this.#options.scores?.of(service);
    const spreads = service.spec.placement.strategy === 'spread';
    const order = (place: Place): number =>
      (score === undefined ? 0 : byScore(score)(place, chosen)) || (spreads ? bySpread(place, chosen) : 0);
    return this.#withoutReplaced(search, service, wanted, () => awaited.some((place) => order(place) < 0));
  }

  #bestOfAll(search: Search, service: Service, wanted: Wanted): Place | undefined {
    const { placement, everyNode } = service.spec;
    if (
      placement.strategy !== 'spread' ||
      everyNode === true ||
      this.#options.scores?.of(service) !== undefined
    )
      return this.#best(search, search.places.filter(isUsable), service, wanted);
    const leastUsed = (search.leastUsed ??= new LeastUsed(search.places.filter(({ fits }) => fits)));
    return this.#withoutReplaced(search, service, wanted, () => leastUsed.choose(isUsable));
  }

  /** Of the places `fitting`. */
  #best(search: Search, fitting: readonly Place[], service: Service, wanted: Wanted): Place | undefined {
    const { index } = wanted;
    const score = this.#options.scores?.of(service);
    return this.#withoutReplaced(search, service, wanted, () =>
      choose(highestScored(permitted(fitting, service, index), score), service, index),
    );
  }

  /** D4: while `judge` runs, replicas that are to be replaced do not count. */
  #withoutReplaced<T>(search: Search, service: Service, { replaced }: Wanted, judge: () => T): T {
    if (replaced.length === 0) return judge();
    const left = replaced.flatMap((row) => {
      const isOwn = row.spec.service === service.metadata.name && isLive(row);
      return (isOwn && this.#placeOn(search, row.spec.node)) || [];
    });
    for (const place of left) count(place, -1);
    const verdict = judge();
    for (const place of left) count(place, 1);
    return verdict;
  }

  #unplaced(search: Search, service: Service, index: number): Unplaced {
    const node = nodeOfIndex(service, index);
    const place = node === undefined ? undefined : this.#placeOn(search, node);
    if (place === undefined) return unplaced(reasonsIn(search), service);
    const reason = this.#misfit(service, place.candidate, place.candidate.room);
    const { explanation, ...rest } = unplaced(new Map(reason && [[reason, 1]]), service);
    return { ...rest, explanation: `${explanation} (${node})` };
  }

  #placeOn(search: Search, node: string): Place | undefined {
    return search.places[this.#all().positions.get(node) ?? -1];
  }

  /** D6; a node that does not fit any more leaves the search. */
  #stillFits(search: Search, service: Service, place: Place): boolean {
    const { room } = place.candidate;
    if (place.room === room) return true;
    const reason = this.#commonMisfit(service, place.candidate, room);
    if (reason === undefined) {
      place.room = room;
      return true;
    }
    place.fits = false;
    addTo(search.reasons, reason);
    return false;
  }

  #searchFor(service: Service): Search {
    if (this.#search?.service === service) return this.#search;
    const { name } = service.metadata;
    const key = `${priorityOf(service)} ${fitKey(service)}`;
    const search = this.#searches.get(key) ?? this.#newSearch(service, this.#standings.demandOf(key));
    this.#searches.set(key, search);
    this.#search = search;
    if (search.service === service) return search;
    for (const place of search.counted) count(place, -1);
    const own = this.#options.view.assignmentsOfService(name);
    const placed = (this.#placed.get(name) ?? []).flatMap(({ position }) => search.places[position] ?? []);
    search.counted = [
      ...own.filter(isLive).flatMap(({ spec }) => this.#placeOn(search, spec.node) ?? []),
      ...placed,
    ];
    for (const place of search.counted) count(place, 1);
    for (const place of search.barred) place.barrier = undefined;
    search.barred = [];
    for (const { spec } of own) this.#maybeBar(search, service, this.#placeOn(search, spec.node));
    for (const place of placed) this.#maybeBar(search, service, place);
    for (const node of this.#troubledNodes(service))
      this.#maybeBar(search, service, this.#placeOn(search, node));
    search.service = service;
    return search;
  }

  #maybeBar(search: Search, service: Service, place: Place | undefined): void {
    if (place === undefined || place.barrier !== undefined) return;
    place.barrier = this.#barrier(service, place.candidate, place.candidate.room);
    if (place.barrier !== undefined) search.barred.push(place);
  }

  #newSearch(service: Service, demand: Demand): Search {
    const { liveNodes, claims } = this.#options;
    const { spreadBy } = service.spec.placement;
    const places: Place[] = [];
    const awaited: Place[] = [];
    const reasons = new Map<Reason, number>();
    const everywhere = { own: 0 };
    const values = new Map<string | undefined, Place['value']>();
    const valueOf = ({ metadata }: Node, label: string): Place['value'] => {
      const known = values.get(metadata.labels[label]) ?? { own: 0 };
      values.set(metadata.labels[label], known);
      return known;
    };
    for (const candidate of this.#all().list) {
      const { room, standing } = candidate;
      const value = spreadBy === undefined ? everywhere : valueOf(standing.node, spreadBy);
      const isUntouched = room === standing.room && (claims?.size ?? 0) === 0;
      const fitsAgain = isUntouched && standing.fitted === demand && liveNodes.has(standing.name);
      const reason = fitsAgain ? undefined : this.#commonMisfit(service, candidate, room);
      const place = { candidate, room, own: 0, value, fits: reason === undefined, barrier: undefined };
      places.push(place);
      if (reason !== undefined) addTo(reasons, reason);
      else if (isUntouched) standing.fitted = demand;
      if (reason === hasSession && this.#misfitOfNode(service, candidate, room) === undefined)
        awaited.push(place);
    }
    return { service: undefined, counted: [], barred: [], places, leastUsed: undefined, awaited, reasons };
  }

  #misfit(service: Service, candidate: Candidate, room: Room): Reason | undefined {
    return this.#commonMisfit(service, candidate, room) ?? this.#barrier(service, candidate, room);
  }

  /** The same for all services that share a search. */
  #commonMisfit(service: Service, candidate: Candidate, room: Room): Reason | undefined {
    const { metadata, status } = candidate.standing.node;
    if (status.state === 'ready' && !this.#options.liveNodes.has(metadata.name)) return hasSession; // D3
    return this.#misfitOfNode(service, candidate, room);
  }

  /** As far as the rows of the node say. */
  #misfitOfNode(service: Service, { standing: { node } }: Candidate, room: Room): Reason | undefined {
    return misfit(service, node, this.#unclaimed(service, node.metadata.name, room), commonFilters);
  }

  #barrier(service: Service, { standing: { node } }: Candidate, room: Room): Reason | undefined {
    const reason = misfit(service, node, room, ownFilters);
    return reason ?? (this.#troubledNodes(service).has(node.metadata.name) ? hasStarted : undefined);
  }

  /** D8. */
  #unclaimed(service: Service, node: string, room: Room): Room {
    const { claims } = this.#options;
    if (claims === undefined || claims.size === 0) return room;
    const priority = priorityOf(service);
    return [...claims.values()]
      .filter((claim) => claim.node === node && priorityOf(claim.service) > priority)
      .reduce((left, claim) => roomWith(left, claim.service), room);
  }

  /** D5. */
  #troubledNodes(service: Service): ReadonlySet<string> {
    let nodes = this.#troubled.get(service);
    if (nodes === undefined) {
      const own = this.#options.view.assignmentsOfService(service.metadata.name);
      nodes = new Set([...this.avoided(service).keys(), ...failuresOfNodes(service, own).keys()]);
      this.#troubled.set(service, nodes);
    }
    return nodes;
  }

  /** Made on the first question: most passes have nothing to place. */
  #all(): Candidates {
    if (this.#candidates !== undefined) return this.#candidates;
    const { view, reservations } = this.#options;
    const { standings, positions } = this.#standings.of(view);
    const list = standings.map((standing, position): Candidate => {
      const { room, use } = standing;
      return { standing, position, room, use };
    });
    this.#candidates = { list, positions };
    for (const reservation of reservations) {
      const candidate = list[positions.get(reservation.node) ?? -1];
      const service = view.services.get(reservation.service);
      if (candidate === undefined || service === undefined) continue;
      const { assignments } = candidate.standing; // a planned replica is applied on its node, if at all
      if (!assignments.some((row) => fulfils(row, reservation))) this.#add(candidate, service);
    }
    return this.#candidates;
  }

  /** D1. */
  #add(candidate: Candidate, service: Service): void {
    const { cpu, memory } = service.spec.resources;
    candidate.room = roomWith(candidate.room, service);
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

const nameOf = ({ candidate }: Place): string => candidate.standing.name;

function byNode(assignments: readonly Assignment[]): ReadonlyMap<string, readonly Assignment[]> {
  const groups = new Map<string, Assignment[]>();
  for (const one of assignments) {
    const group = groups.get(one.spec.node);
    if (group === undefined) groups.set(one.spec.node, [one]);
    else group.push(one);
  }
  return groups;
}

const addTo = (reasons: Map<Reason, number>, reason: Reason): void =>
  void reasons.set(reason, (reasons.get(reason) ?? 0) + 1);

const isOpen = ({ barrier }: Place): boolean => barrier === undefined;
const isUsable = (place: Place): boolean => place.fits && isOpen(place);

/** Why each node but those that `search` found open cannot be used. */
function reasonsIn({ places, reasons }: Search): ReadonlyMap<Reason, number> {
  const all = new Map(reasons);
  for (const { fits, barrier } of places) if (fits && barrier !== undefined) addTo(all, barrier);
  return all;
}

/** Counts `more` replicas of the service on a node. */
function count(place: Place, more: number): void {
  place.own += more;
  place.value.own += more;
}

function unplaced(reasons: ReadonlyMap<Reason, number>, service: Service): Unplaced {
  const lines = [...reasons].map(([filter, nodes]) => filter.explain(nodes, service));
  return {
    kind: 'unplaced',
    explanation: lines.join(', ') || 'there is no node',
    lacksRoom: [...reasons.keys()].some(isWantOfRoom),
    isProvisional: reasons.has(hasSession),
  };
}

function fulfils({ spec }: Assignment, reservation: Reservation): boolean {
  return (
    spec.serviceUid === reservation.serviceUid &&
    spec.revision === reservation.revision &&
    spec.index === reservation.index
  );
}

interface Wanted {
  readonly index: number;
  readonly replaced: readonly Assignment[];
}

/** Of `places` those where replica `index` may stand: a service on every node has one for each (protocol/every-node.ts). */
function permitted(places: readonly Place[], service: Service, index: number): readonly Place[] {
  const node = nodeOfIndex(service, index);
  return node === undefined ? places : places.filter((place) => nameOf(place) === node);
}
