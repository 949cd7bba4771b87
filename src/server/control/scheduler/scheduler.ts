// Chooses a node for a replica, or explains why no node fits.
// Owns: one pass over the nodes of the view. Does not own: the filters (src/model/scheduling/fit.ts), which
// apply checks again, the pass's data about each node (candidates.ts, search.ts), and the ranking of the
// nodes that fit (ranking.ts).
// D1. Replicas that were placed in a pass, or whose commands are in flight, are subtracted before the next
//     one is placed.
// D2. The same view and requests give the same results: ties are broken by name.
// D3. A node without a live session gets nothing, whatever its row says. That is checked first: a new leader
//     has no sessions yet, and all replicas of the cluster may be missing.
// D4. Replicas that are to be replaced keep their capacity, but do not count when their service is spread, so
//     a rollout ends as balanced as it began.
// D5. A node on which the service could not start because of the node is avoided
//     (src/model/scheduling/avoidance.ts).
// D6. Within a pass free capacity only shrinks. So a node is evaluated once for all services with the same
//     requirements, and again only after it has taken a replica. Per service, only the nodes on which it runs
//     or has failed are evaluated.
// D7. With `spreadBy`, a replica goes to the value of that label with the fewest replicas of its service, and
//     there to a node by the strategy. Nodes without the label count as one value.
// D8. Capacity that is being freed for a replica (preemption.ts) is not given to one of lower priority.
// D9. A replica waits for a node whose agent may reconnect at any moment, if it fits only there or would be
//     spread better, so the first agents that find a new leader do not get everything. The wait ends when the
//     node connects, or is no longer ready.
// D10. A plugin's scores rank the nodes that fit, after `spreadBy` and before the strategy. They never make a
//      node fit.
// D11. A bound replica goes only to the node that has its data; a released one goes there if it fits
//      (src/model/services/binding.ts). A new volume counts as being on the node of its first replica in this pass.
// D12. A replica of an app goes only to the node of the app (app-placement.ts). The capacity that an app still needs there is
//      given only to a higher priority. So is that of a service that an operation of its volume has stopped.
// D13. The first replica of a service that is down goes to a node that has its image, if one fits. A node that would be crowded
//      has this preference only if all would be.
// D14. Once memory has been measured, the share of its memory that a node would use (load.ts) ranks it before its reservations.
// D15. The first replica of a new volume prefers a node that also fits the other services that mount it.
// D16. A process with a source stays on the node of its earlier revision, unless another spreads it better: it may have written files
//      there that no report has shown yet.

import { groupBy } from '../../../lib/group-by.ts';
import type { Assignment, Service } from '../../../model/objects.ts';
import {
  type App,
  appOf,
  effectivePriority,
  leadOf,
  misfitOfApp,
  needsOf,
  nodeOfApp,
  obstacleInApp,
  placedAppOf,
  competingReplicas,
} from '../../../model/scheduling/app.ts';
import { type AvoidedNode, avoidedNodes, failuresOfNodes } from '../../../model/scheduling/avoidance.ts';
import { nodeOfIndex } from '../../../model/scheduling/every-node.ts';
import {
  commonFilters,
  fitKey,
  freeCapacityOf,
  hasReportedPaths,
  isCapacityFilter,
  misfit,
  ownFilters,
  type FreeCapacity,
  freeWith,
  freeWithout,
} from '../../../model/scheduling/fit.ts';
import { bindingOf, boundNode, returnHint, splitData, unbindHint } from '../../../model/services/binding.ts';
import { hasImageOn } from '../../../model/services/prefetched.ts';
import { isActiveReplica, isLive, priorityOf } from '../../../model/services/replica.ts';
import { volumeNamesOf } from '../../../model/services/volumes.ts';
import type { View } from '../../state/view.ts';
import { isLeaving } from '../services/slots.ts';
import type { Wait } from '../wait.ts';
import { type AppDecision, waitText, decideApp, type Site, type Sites } from './app-placement.ts';
import { type Candidate, Candidates } from './candidates.ts';
import { isCrowded, type Load, loadOf, type MeasuredMemory, memoryRankOf, minus, plus } from './load.ts';
import type { PluginScores } from './plugin-scores.ts';
import { byScore, bySpread, choose, highestScored } from './ranking.ts';
import { isOpen, type Place, type Reason, Search } from './search.ts';
import { type Claim, replicasOfClaim, Standings, useOf } from './standings.ts';

export type Placement = { readonly kind: 'placed'; readonly node: string } | Unplaced;

interface Unplaced {
  readonly kind: 'unplaced';
  /** Such as `2 node(s) lack cpu, 1 node(s) are not ready`. */
  readonly explanation: string;
  /** Some node would fit if other replicas released capacity. */
  readonly lacksCapacity: boolean;
  /** Some ready node may connect or report its paths at any moment, such as after a leader change. */
  readonly isProvisional: boolean;
  /** Such a node will take the replica (D9), so no capacity has to be freed. */
  readonly isDeferred?: true;
  /** Some node is about to report whether it has the mounted paths. */
  readonly awaitsPaths?: true | undefined;
}

/** A planned replica whose command has not settled. */
export interface Reservation {
  readonly service: string;
  readonly serviceUid: string;
  readonly revision: number;
  readonly index: number;
  readonly node: string;
}

const hasSession: Reason = {
  explain: (count) => `${count} node(s) have no live session`,
};
const hasStarted: Reason = {
  explain: (count) => `${count} node(s) could not start it`,
};

/** The part of the state that a pass reads. */
export interface SchedulingView extends Pick<
  View,
  'nodes' | 'assignmentsOfNode' | 'assignmentsOfService' | 'membersOf' | 'revisionsOf'
> {
  readonly services: Pick<View['services'], 'get'>;
}

/** A node that lacks only capacity. */
export interface FullNode {
  readonly node: string;
  readonly free: FreeCapacity;
  readonly assignments: readonly Assignment[];
}

/** What a plan that changes nothing knows beyond the state. */
export interface PlanningFacts {
  /** Names of the nodes with a session. Undefined on a follower, which has no sessions and treats all ready nodes as live. */
  readonly liveNodes: ReadonlySet<string> | undefined;
  /** Milliseconds since 1970. */
  readonly wallMs: number;
  readonly memory?: MeasuredMemory | undefined;
}

/** `searching` ends within a moment, and so is not reported. */
export type HomeWait = 'searching' | Wait;

export interface SchedulingOptions {
  readonly view: SchedulingView;
  /** Names of the nodes with a live session. The set never changes. */
  readonly liveNodes: ReadonlySet<string>;
  readonly reservations: readonly Reservation[];
  /** By claiming service. May change during the pass. */
  readonly claims?: ReadonlyMap<string, Claim>;
  /** Milliseconds since 1970. */
  readonly wallMs: number;
  /** Cached from earlier passes over the same view, and kept up to date with its changes. */
  readonly standings?: Standings;
  /** D10. Default: the strategy decides alone. */
  readonly scores?: Pick<PluginScores, 'of'> | undefined;
  /** D14. Default: reservations decide alone. */
  readonly memory?: MeasuredMemory | undefined;
  /** D15. Default: each service is placed alone. */
  readonly usersSharingVolumes?: (service: Service) => App;
  /** Default: a service with a new directory starts on any node. */
  readonly waitForHome?: ((service: Service) => HomeWait | undefined) | undefined;
  /** P6 of preemption.ts. Default: priorities decide alone. */
  readonly mayPreempt?: (preemptor: Service, victim: Service | undefined) => boolean;
}

export class SchedulingPass {
  readonly #options: SchedulingOptions;
  #candidates: Candidates | undefined;
  /** By the service's requirements (D6). */
  readonly #searches = new Map<string, Search>();
  /** The most recent search, and the service whose replicas it counts. */
  #last: { readonly service: Service; readonly search: Search } | undefined;
  readonly #troubled = new Map<Service, ReadonlySet<string>>();
  /** The node that each new volume got in this pass, by its name (D11). */
  readonly #volumeNodes = new Map<string, string>();
  readonly #decisions = new Map<string, AppDecision>();
  /** By node: the load of the replicas in the view. */
  readonly #loads = new Map<string, Load>();
  #leaving: ReadonlyMap<string, readonly Assignment[]> | undefined;

  constructor(options: SchedulingOptions) {
    this.#options = options;
  }

  /** Milliseconds since 1970. */
  get wallMs(): number {
    return this.#options.wallMs;
  }

  /** What keeps `service` from its first node. Nothing announces the end of it, so ask again at the next tick. */
  waitForHome(service: Service): HomeWait | undefined {
    return this.#options.waitForHome?.(service);
  }

  mayPreempt(preemptor: Service, victim: Service | undefined): boolean {
    return this.#options.mayPreempt?.(preemptor, victim) ?? true;
  }

  /** Chooses a node for replica `index` of `service`, which replaces `replaced`. It then counts as placed. */
  place(stored: Service, index: number, replaced: readonly Assignment[] = []): Placement {
    const service = this.#withNewVolumes(stored);
    const search = this.#searchFor(service);
    const wanted = { index, replaced };
    const chosen = this.#choose(search, service, wanted);
    if (this.#isBetterSoon(search, chosen, service, wanted)) {
      return { ...this.#unplaced(search, service, index), isDeferred: true };
    }
    if (chosen === undefined) return this.#unplaced(search, service, index);
    return this.#take(search, service, chosen);
  }

  /** Places one more replica of `service` on `node`. False if it does not fit there now. */
  tryPlaceOn(service: Service, node: string): boolean {
    const search = this.#searchFor(service);
    const chosen = search.usable().find((place) => nameOf(place) === node);
    if (chosen !== undefined) this.#take(search, service, chosen);
    return chosen !== undefined;
  }

  #take(search: Search, service: Service, chosen: Place): Placement {
    this.#all().add(chosen.candidate, service);
    search.count(chosen);
    this.#maybeBar(search, service, chosen);
    for (const name of volumeNamesOf(service.spec)) this.#volumeNodes.set(name, nameOf(chosen));
    return { kind: 'placed', node: nameOf(chosen) };
  }

  /** Counts a new volume as being on the node of its first replica in this pass (D11). */
  #withNewVolumes(service: Service): Service {
    const { spec, status } = service;
    if (spec.volumes === undefined || status.volumes !== undefined) return service;
    const volumes = volumeNamesOf(spec).flatMap((name) => {
      const node = this.#volumeNodes.get(name);
      return node === undefined ? [] : [{ name, node }];
    });
    return volumes.length === 0
      ? service
      : { ...service, status: { ...status, volumes: volumes.slice(0, 1) } };
  }

  /** Like `place`, as if the assignments `freed` were gone, and without placing anything. */
  wouldPlace(service: Service, index: number, freed: readonly Assignment[]): Placement {
    const search = this.#searchFor(service);
    const wanted = { index, replaced: freed };
    const chosen = this.#choose(search, service, wanted);
    if (chosen !== undefined) return { kind: 'placed', node: nameOf(chosen) };
    // No node fits as it is, so only those on which something is freed can.
    const fitting: Place[] = [];
    for (const [node, gone] of byNode(freed)) {
      const place = search.placeOn(node);
      if (place === undefined) continue;
      const free = gone.reduce(freeWithout, place.candidate.free);
      if (this.#misfit(service, place.candidate, free) === undefined) fitting.push(place);
    }
    fitting.sort((a, b) => a.candidate.standing.position - b.candidate.standing.position);
    const best = this.#best(search, fitting, service, wanted);
    return best === undefined
      ? this.#unplaced(search, service, index)
      : { kind: 'placed', node: nameOf(best) };
  }

  /** Nodes on which replica `index` of `service` would fit if other replicas released enough capacity. */
  fullNodes(service: Service, index: number): readonly FullNode[] {
    return this.#permitted(this.#searchFor(service).all, service, index).flatMap(({ candidate }) => {
      const reason = this.#misfit(service, candidate, candidate.free);
      if (reason === undefined || !isCapacityFilter(reason)) return [];
      const { name } = candidate.standing;
      return { node: name, free: candidate.free, assignments: this.#options.view.assignmentsOfNode(name) };
    });
  }

  /** Nodes that `service` avoids, and why (D5). */
  avoided(service: Service): ReadonlyMap<string, AvoidedNode> {
    return avoidedNodes(service, this.#options.wallMs);
  }

  /**
   * By node: replicas whose capacity will be freed, because they are stopping or an advancing rollout
   * replaces them.
   */
  get leaving(): ReadonlyMap<string, readonly Assignment[]> {
    const { view } = this.#options;
    const standing = (): readonly Assignment[] =>
      this.#all().now.byName.flatMap(({ name }) => view.assignmentsOfNode(name));
    this.#leaving ??= byNode(
      standing().filter((row) => {
        const { service } = row.spec;
        return isLeaving(row, view.services.get(service), () => view.assignmentsOfService(service));
      }),
    );
    return this.#leaving;
  }

  /** Where the app `name` belongs, as of the first call in this pass. */
  decisionOn(name: string): AppDecision {
    let decision = this.#decisions.get(name);
    if (decision === undefined) {
      const app = appOf(name, this.#options.view);
      decision = decideApp(app, this.sitesFor(app));
      this.#decisions.set(name, decision);
    }
    return decision;
  }

  /** The nodes as they would be without `app`. */
  sitesFor(app: App): Sites {
    const needed = needsOf(app, true).map(({ member }) => member);
    const on = (name: string): Site | undefined => {
      const candidate = this.#all().on(name);
      if (candidate === undefined) return undefined;
      const { node } = candidate.standing;
      const assignments = competingReplicas(app, this.#options.view.assignmentsOfNode(name));
      const placed = candidate.placed.filter((one) => placedAppOf(one) !== app.name);
      const claims = this.#claimsAgainst(name, { app: app.name, priority: priorityOf(leadOf(app)) });
      const free = [...placed, ...claims.map(({ service }) => service)].reduce(
        freeWith,
        freeCapacityOf(node, assignments),
      );
      const replicas = claims.reduce(
        (sum, claim) => sum + replicasOfClaim(claim).length,
        placed.length + assignments.filter(isLive).length,
      );
      return {
        node,
        free,
        use: useOf(node, free, replicas),
        load:
          this.#memory &&
          loadOf(
            [
              ...assignments.filter(isActiveReplica),
              ...placed,
              ...claims.flatMap(replicasOfClaim),
              ...needed,
            ],
            this.#memory,
          ),
        assignments,
        images: app.members.filter((member) => this.#hasImage(member, name)).length,
        hasSession: this.#options.liveNodes.has(name),
      };
    };
    return { on, all: () => this.#all().now.byName.flatMap(({ name }) => on(name) ?? []) };
  }

  /** D12: the node on which a replica of the app `name` may be created now, or else why there is none. */
  #nodeInApp(name: string): string | Unplaced {
    const app = appOf(name, this.#options.view);
    const decision = this.decisionOn(name);
    const node = nodeOfApp(app);
    const obstacle =
      decision.kind === 'move' ? `it moves to ${decision.node}` : obstacleInApp(app, node ?? '');
    if (node !== undefined && obstacle === undefined) return node;
    const {
      explanation = obstacle,
      isProvisional = true,
      awaitsPaths,
    } = decision.kind === 'wait' ? decision : {};
    return {
      kind: 'unplaced',
      explanation: waitText(name, explanation),
      lacksCapacity: false,
      isProvisional,
      ...(awaitsPaths && { awaitsPaths }),
    };
  }

  #permitted(places: readonly Place[], service: Service, index: number): readonly Place[] {
    if (service.spec.app === undefined) {
      const shared = this.#nodesForSharers(service, index);
      return shared.size === 0
        ? permitted(places, service, index)
        : places.filter((place) => shared.has(nameOf(place)));
    }
    const node = this.#nodeInApp(service.spec.app);
    return places.filter((place) => nameOf(place) === node);
  }

  #unplacedInApp(search: Search, service: Service, app: string): Unplaced {
    const node = this.#nodeInApp(app);
    if (typeof node !== 'string') return node;
    const candidate = search.placeOn(node)?.candidate;
    const reason = candidate && this.#misfit(service, candidate, candidate.free);
    const decision = this.decisionOn(app);
    const state = candidate === undefined ? 'is gone' : stateOfBoundNode(service, candidate, reason);
    const explanation = waitText(app, decision.kind === 'wait' ? decision.explanation : `${node} ${state}`);
    return { ...unplaced(new Map(reason && [[reason, 1]]), service), explanation };
  }

  /** Whether a node whose agent may reconnect at any moment is worth waiting for (D9). */
  #isBetterSoon(search: Search, chosen: Place | undefined, service: Service, wanted: Wanted): boolean {
    if (search.awaited.length === 0) return false;
    const awaited = this.#permitted(search.awaited, service, wanted.index).filter(isOpen);
    if (chosen === undefined) return awaited.length > 0;
    const score = this.#options.scores?.of(service);
    const spreads = service.spec.placement.strategy === 'spread';
    const order = (place: Place): number =>
      (score === undefined ? 0 : byScore(score)(place, chosen)) || (spreads ? bySpread(place, chosen) : 0);
    return this.#withoutReplaced(search, service, wanted, () => awaited.some((place) => order(place) < 0));
  }

  #choose(search: Search, service: Service, wanted: Wanted): Place | undefined {
    const { placement, everyNode, namedFiles, volumes } = service.spec;
    const isScored = this.#options.scores?.of(service) !== undefined;
    const hasNode =
      everyNode === true ||
      (service.spec.app ?? service.status.volumes ?? bindingOf(service, wanted.index)) !== undefined;
    const hasPreference =
      isScored ||
      prefersImage(search, service) ||
      formerNode(service, wanted) !== undefined ||
      (namedFiles ?? volumes ?? this.#memory) !== undefined;
    return placement.strategy !== 'spread' || hasNode || hasPreference
      ? this.#best(search, search.usable(), service, wanted)
      : this.#withoutReplaced(search, service, wanted, () => search.leastUsed());
  }

  /** Of the places `fitting`. */
  #best(search: Search, fitting: readonly Place[], service: Service, wanted: Wanted): Place | undefined {
    const { index } = wanted;
    const score = this.#options.scores?.of(service);
    const places = this.#permitted(fitting, service, index);
    const loadOn = this.#loadsWith(service, wanted);
    const preferred = prefersImage(search, service) ? places : [];
    const uncrowded = preferred.filter(
      (one) => loadOn === undefined || !isCrowded(one.candidate.standing.node, loadOn(one)),
    );
    const withImage = (uncrowded.length > 0 ? uncrowded : preferred).filter((one) =>
      this.#hasImage(service, nameOf(one)),
    );
    const isPacking = service.spec.placement.strategy === 'binpack';
    const former = places.find((one) => nameOf(one) === formerNode(service, wanted));
    return this.#withoutReplaced(search, service, wanted, () => {
      const best = choose(
        highestScored(withImage.length > 0 ? withImage : places, score),
        service,
        index,
        loadOn && ((one) => memoryRankOf(one.candidate.standing.node, loadOn(one), isPacking)),
      );
      return former && best && bySpread(former, best) <= 0 ? former : best; // D16
    });
  }

  #hasImage(service: Service, node: string): boolean {
    const { metadata, status } = service;
    if (status.prefetched === undefined) return false;
    const row = this.#options.view
      .revisionsOf(metadata.name)
      .find(({ revision }) => revision === status.revision);
    return hasImageOn(service, node, row?.image);
  }

  /** D15. Empty if the rule does not apply, or no node fits them all. Preemption counts only if no node fits without it. */
  #nodesForSharers(service: Service, index: number): ReadonlySet<string> {
    const { view, usersSharingVolumes } = this.#options;
    const isNew =
      service.spec.volumes !== undefined &&
      (service.status.volumes ?? bindingOf(service, index)) === undefined;
    const sharers = isNew ? usersSharingVolumes?.(service) : undefined;
    if (sharers === undefined || sharers.members.length < 2) return new Set();
    const needs = needsOf(sharers, true);
    const yields = ({ spec }: Assignment): boolean => {
      const victim = view.services.get(spec.service);
      const outranks = (one: Service): boolean =>
        priorityOf(one) > effectivePriority(victim, view) && this.mayPreempt(one, victim);
      return spec.workload.restart !== 'never' && sharers.members.every(outranks);
    };
    const sites = this.sitesFor(sharers)
      .all()
      .filter(({ node }) => !this.#troubledNodes(service).has(node.metadata.name));
    const fitting = (freeOn: (site: Site) => FreeCapacity): ReadonlySet<string> =>
      new Set(
        sites
          .filter((site) => misfitOfApp(sharers, needs, site.node, freeOn(site)) === undefined)
          .map(({ node }) => node.metadata.name),
      );
    const now = fitting(({ free }) => free);
    return now.size > 0
      ? now
      : fitting(({ free, assignments }) => assignments.filter(yields).reduce(freeWithout, free));
  }

  /** Undefined until something has been measured (D14). */
  get #memory(): MeasuredMemory | undefined {
    const { memory } = this.#options;
    return memory?.averageBytes === 0 ? undefined : memory;
  }

  /** The load of a place with one more replica of `service` (D14). */
  #loadsWith(service: Service, { replaced }: Wanted): ((place: Place) => Load) | undefined {
    const memory = this.#memory;
    if (memory === undefined) return undefined;
    const { app } = service.spec;
    const leaving = byNode(replaced.filter(isActiveReplica));
    return ({
      candidate: {
        standing: { name },
        placed,
      },
    }) => {
      const stored =
        this.#loads.get(name) ??
        loadOf(this.#options.view.assignmentsOfNode(name).filter(isActiveReplica), memory);
      this.#loads.set(name, stored);
      const claimed = this.#claimsAgainst(name, { app, priority: priorityOf(service) }).flatMap(
        replicasOfClaim,
      );
      const staying = minus(stored, loadOf(leaving.get(name) ?? [], memory));
      return plus(staying, loadOf([...placed, ...claimed, service], memory));
    };
  }

  /** D4: while `evaluate` runs, replicas that are to be replaced do not count. */
  #withoutReplaced<T>(search: Search, service: Service, { replaced }: Wanted, evaluate: () => T): T {
    if (replaced.length === 0) return evaluate();
    const left = replaced.flatMap((row) => {
      const isOwn = row.spec.service === service.metadata.name && isLive(row);
      return (isOwn && search.placeOn(row.spec.node)) || [];
    });
    return search.without(left, evaluate);
  }

  #unplaced(search: Search, service: Service, index: number): Unplaced {
    if (service.spec.app !== undefined) return this.#unplacedInApp(search, service, service.spec.app);
    const split = splitData(service, index);
    if (split !== undefined)
      return { kind: 'unplaced', explanation: split, lacksCapacity: false, isProvisional: false };
    const bound = boundNode(service, index);
    const node = bound ?? nodeOfIndex(service, index);
    const place = node === undefined ? undefined : search.placeOn(node);
    if (place === undefined && bound === undefined) return unplaced(search.reasons(), service);
    const reason = place && this.#misfit(service, place.candidate, place.candidate.free);
    const { explanation, ...rest } = unplaced(new Map(reason && [[reason, 1]]), service);
    if (bound === undefined) return { ...rest, explanation: `${explanation} (${node})` };
    const state = place === undefined ? 'is gone' : stateOfBoundNode(service, place.candidate, reason);
    const home = place?.candidate.standing.node;
    const hint = returnHint(home, service) + unbindHint(service, home);
    return { ...rest, explanation: `its data is on ${bound}, which ${state}: ${hint}` };
  }

  /** Services with the same requirements share one search within a pass (D6). */
  #searchFor(service: Service): Search {
    if (this.#last?.service === service) return this.#last.search;
    const { name } = service.metadata;
    const key = `${priorityOf(service)} ${service.spec.app ?? ''} ${fitKey(service)}`;
    const search = this.#searches.get(key) ?? this.#newSearch(service);
    this.#searches.set(key, search);
    this.#last = { service, search };
    search.clear();
    for (const row of this.#options.view.assignmentsOfService(name)) {
      const place = search.placeOn(row.spec.node);
      if (place !== undefined && isLive(row)) search.count(place);
      this.#maybeBar(search, service, place);
    }
    for (const candidate of this.#all().placedFor(name)) {
      const place = search.placeOf(candidate);
      search.count(place);
      this.#maybeBar(search, service, place);
    }
    for (const node of this.#troubledNodes(service)) this.#maybeBar(search, service, search.placeOn(node));
    return search;
  }

  #maybeBar(search: Search, service: Service, place: Place | undefined): void {
    if (place === undefined || !isOpen(place)) return;
    const barrier = this.#barrier(service, place.candidate, place.candidate.free);
    if (barrier !== undefined) search.bar(place, barrier);
  }

  #newSearch(service: Service): Search {
    const candidates = this.#all();
    const silent = candidates.now.outside(this.#options.liveNodes).map((position) => candidates.at(position));
    return new Search({
      candidates,
      spreadBy: service.spec.placement.spreadBy,
      misfit: (candidate) => this.#commonMisfit(service, candidate, candidate.free),
      awaited: silent.filter((one) => this.#misfitOfNode(service, one, one.free) === undefined), // D9
    });
  }

  #misfit(service: Service, candidate: Candidate, free: FreeCapacity): Reason | undefined {
    return this.#commonMisfit(service, candidate, free) ?? this.#barrier(service, candidate, free);
  }

  /** The checks that give the same result for all services that share a search. */
  #commonMisfit(service: Service, candidate: Candidate, free: FreeCapacity): Reason | undefined {
    const { metadata, status } = candidate.standing.node;
    if (status.state === 'ready' && !this.#options.liveNodes.has(metadata.name)) return hasSession; // D3
    return this.#misfitOfNode(service, candidate, free);
  }

  /** Based only on the node's rows. */
  #misfitOfNode(service: Service, { standing: { node } }: Candidate, free: FreeCapacity): Reason | undefined {
    return misfit(service, node, this.#unclaimed(service, node.metadata.name, free), commonFilters);
  }

  #barrier(service: Service, { standing: { node } }: Candidate, free: FreeCapacity): Reason | undefined {
    const reason = misfit(service, node, free, ownFilters);
    return reason ?? (this.#troubledNodes(service).has(node.metadata.name) ? hasStarted : undefined);
  }

  /** Subtracts the capacity that is being freed for others (D8). */
  #unclaimed(service: Service, node: string, free: FreeCapacity): FreeCapacity {
    const { claims } = this.#options;
    if (claims === undefined || claims.size === 0) return free;
    return this.#claimsAgainst(node, { app: placedAppOf(service), priority: priorityOf(service) })
      .filter((claim) => claim.service.metadata.name !== service.metadata.name)
      .reduce((left, claim) => freeWith(left, claim.service), free);
  }

  /** Lists the claims on `node` that this priority has to respect (D8, D12). */
  #claimsAgainst(
    node: string,
    { app, priority }: { readonly app: string | undefined; readonly priority: number },
  ): readonly Claim[] {
    return [...(this.#options.claims?.values() ?? [])].filter(({ node: claimed, service, appReplicas }) => {
      if (claimed !== node || (app !== undefined && placedAppOf(service) === app)) return false;
      return appReplicas === undefined ? priorityOf(service) > priority : priorityOf(service) >= priority;
    });
  }

  /** Lists the nodes that kept the service from starting (D5). */
  #troubledNodes(service: Service): ReadonlySet<string> {
    let nodes = this.#troubled.get(service);
    if (nodes === undefined) {
      const own = this.#options.view.assignmentsOfService(service.metadata.name);
      nodes = new Set([...this.avoided(service).keys(), ...failuresOfNodes(service, own).keys()]);
      this.#troubled.set(service, nodes);
    }
    return nodes;
  }

  /** Created on first use: most passes have nothing to place. */
  #all(): Candidates {
    if (this.#candidates !== undefined) return this.#candidates;
    const { view, reservations, standings = new Standings() } = this.#options;
    const candidates = new Candidates(standings.of(view));
    for (const reservation of reservations) {
      const candidate = candidates.on(reservation.node);
      const service = view.services.get(reservation.service);
      if (candidate === undefined || service === undefined) continue;
      const ofNode = view.assignmentsOfNode(reservation.node);
      const ofService = view.assignmentsOfService(reservation.service);
      const rows = ofService.length < ofNode.length ? ofService : ofNode; // once applied, it is in both
      if (!rows.some((row) => fulfils(row, reservation))) candidates.add(candidate, service); // D1
    }
    this.#candidates = candidates;
    return candidates;
  }
}

const nameOf = ({ candidate }: Place): string => candidate.standing.name;

/** Whether the service is down, and so prefers a node that has its image (D13). */
const prefersImage = (search: Search, { status }: Service): boolean =>
  status.prefetched !== undefined && !search.hasReplicas;

/** The node on which an earlier revision of a process may have written files (D16). */
function formerNode({ spec, status }: Service, { index, replaced }: Wanted): string | undefined {
  if (spec.source === undefined || spec.dockerfile !== undefined || spec.runtime === 'static')
    return undefined;
  return replaced.find((one) => one.spec.index === index && one.spec.revision !== status.revision)?.spec.node;
}

const byNode = (assignments: readonly Assignment[]): ReadonlyMap<string, readonly Assignment[]> =>
  groupBy(assignments, ({ spec }) => spec.node);

function unplaced(reasons: ReadonlyMap<Reason, number>, service: Service): Unplaced {
  const lines = [...reasons].map(([filter, nodes]) => filter.explain(nodes, service));
  return {
    kind: 'unplaced',
    explanation: lines.join(', ') || 'there is no node',
    lacksCapacity: [...reasons.keys()].some(isCapacityFilter),
    isProvisional: reasons.has(hasSession) || reasons.has(hasReportedPaths),
    ...(reasons.has(hasReportedPaths) && { awaitsPaths: true }),
  };
}

function fulfils({ spec }: Assignment, reservation: Reservation): boolean {
  return (
    spec.index === reservation.index &&
    spec.serviceUid === reservation.serviceUid &&
    spec.revision === reservation.revision &&
    spec.node === reservation.node
  );
}

interface Wanted {
  readonly index: number;
  readonly replaced: readonly Assignment[];
}

/** Why a bound replica cannot start on its node, as a predicate that follows the node's name. */
function stateOfBoundNode(
  service: Service,
  { standing, free }: Candidate,
  reason: Reason | undefined,
): string {
  const filter = misfit(service, standing.node, free);
  if (filter === undefined) return reason === hasStarted ? 'could not start it' : 'cannot take it now';
  const detail = filter.detail(service, standing.node, free);
  return filter.name === 'ready' || filter.name === 'usable'
    ? detail
    : `cannot take it (${filter.name}: ${detail})`;
}

/**
 * The `places` on which replica `index` may run (D11). A service on every node has one per index
 * (src/model/scheduling/node-indexes.ts).
 */
function permitted(places: readonly Place[], service: Service, index: number): readonly Place[] {
  if (splitData(service, index) !== undefined) return [];
  const required = nodeOfIndex(service, index) ?? boundNode(service, index);
  const node = required ?? bindingOf(service, index)?.node;
  if (node === undefined) return places;
  const own = places.filter((place) => nameOf(place) === node);
  return required === undefined && own.length === 0 ? places : own;
}
