// Scale to zero: the leader puts an unused service with `scale.min: 0` to sleep, and wakes it when it is needed.
// Owns: since when each such service is idle. Does not own: numbers above one (autoscaler.ts), held requests (proxy/demand.ts).
//
// Z1. A request, a queued message or a due hook wakes a service. Proxies report a state, not an event, and agents repeat it to each new
//     leader, so no wake-up is lost.
// Z2. A service falls asleep after `downSeconds` in which this leader knew that nothing used it.
// Z3. Falling asleep takes two steps. First the number of replicas becomes 0, and proxies hold new requests. The replicas stop only after
//     every proxy has confirmed that, with nothing in flight. A request that came in between wakes the service, and its replica stays.
// Z4. A service stays awake while its rollout is under way or has failed: without replicas, every revision would count as complete.
// Z5. A model that gives way to another (../llm/swap.ts) falls asleep in the same two steps, but new requests wake it only after the second.
// Z6. A model whose clients have stopped waiting for a swap sleeps again after one turn, so that the other model can serve again.

import { isOrionError, passingCodes } from '../../lib/errors.ts';
import type { CommandBody } from '../../model/command.ts';
import type { Service } from '../../model/objects.ts';
import { awaitingSwap } from '../../model/services/models.ts';
import { resultOf } from '../../model/services/progress.ts';
import { scaleDefaults } from '../../model/services/scaling.ts';
import { isOnDemand } from '../../model/services/sleep.ts';
import type { ServiceDemand } from '../../protocol/agent/traffic.ts';
import type { Controller, Propose } from '../../server/control/leader-loop.ts';
import { stopping } from '../../server/control/plan.ts';
import type { View } from '../../server/state/view.ts';
import { planSwaps, turnSecondsOf } from '../llm/swap.ts';
import { scaling } from './autoscaler.ts';
import type { FleetDemand } from './demand.ts';

interface SleeperOptions {
  readonly view: View;
  readonly demand: FleetDemand;
  /** Messages that wait or are being processed. */
  readonly queueLength: (queue: string) => number;
  readonly propose: Propose;
  /** Monotonic. */
  readonly nowMs: () => number;
  readonly wallMs: () => number;
  readonly onError: (error: unknown) => void;
}

export class Sleeper implements Controller {
  readonly #options: SleeperOptions;
  #term: number | undefined;
  /** By the uid of a service. */
  readonly #idleSinceMs = new Map<string, number>();
  /** Uids of services whose commands have not settled. */
  readonly #inFlight = new Set<string>();

  constructor(options: SleeperOptions) {
    this.#options = options;
  }

  start(term: number): void {
    this.#term = term;
    this.#idleSinceMs.clear(); // Z2
  }

  stop(): void {
    this.#term = undefined;
  }

  tick(): void {
    if (this.#term === undefined) return;
    const services = [...this.#options.view.services.values()].filter(({ spec }) => isOnDemand(spec));
    const uids = new Set(services.map(({ metadata }) => metadata.uid));
    for (const uid of this.#idleSinceMs.keys()) if (!uids.has(uid)) this.#idleSinceMs.delete(uid);
    this.#reconcileAll(services);
  }

  /** A proxy has requests for the service `name`: they do not wait for the next tick. */
  onUsed(name: string): void {
    const service = this.#options.view.services.get(name);
    if (service !== undefined && isOnDemand(service.spec)) this.#reconcileAll([service]);
  }

  #reconcileAll(services: readonly Service[]): void {
    const { view, demand, wallMs } = this.#options;
    const hasModel = services.some(({ spec }) => spec.model !== undefined);
    const swaps = hasModel ? planSwaps({ view, demand, wallMs: wallMs() }) : undefined;
    for (const service of services) void this.#reconcile(service, swaps?.get(service.metadata.name));
  }

  /** `successor`: the model to which it gives way. */
  async #reconcile(service: Service, successor: string | undefined): Promise<void> {
    const { propose, onError } = this.#options;
    const { uid } = service.metadata;
    const term = this.#term;
    if (term === undefined || this.#inFlight.has(uid)) return;
    const commands =
      successor === undefined ? this.#plan(service, term) : this.#planSwap(service, successor, term);
    if (commands.length === 0) return;
    this.#inFlight.add(uid);
    try {
      for (const command of commands) await propose(term, command);
    } catch (error) {
      if (!isOrionError(error, ...passingCodes)) onError(error);
    } finally {
      this.#inFlight.delete(uid); // The next tick plans a refused command anew.
    }
  }

  #plan(service: Service, term: number): readonly CommandBody[] {
    const { nowMs } = this.#options;
    const { metadata, spec } = service;
    const demand: ServiceDemand =
      spec.ports.length > 0 ? this.#options.demand.of(metadata.name) : { kind: 'drained' };
    const use = this.#useOf(service, demand);
    const isQueued = this.#isQueued(service);
    const isIdle = use === undefined && demand.kind !== 'unknown' && (isQueued || isRolledOut(service));
    if (spec.replicas > 0 && isIdle) {
      const downSeconds = isQueued
        ? turnSecondsOf(service)
        : (spec.scale?.downSeconds ?? scaleDefaults.downSeconds);
      const sinceMs = this.#idleSinceMs.get(metadata.uid) ?? nowMs();
      this.#idleSinceMs.set(metadata.uid, sinceMs);
      if (nowMs() - sinceMs < downSeconds * 1_000) return []; // Z2
      return [scaling(service, { replicas: 0, message: `it was not used for ${downSeconds} s` }, term)];
    }
    this.#idleSinceMs.delete(metadata.uid);
    if (spec.replicas > 0) return [];
    if (use !== undefined) return [scaling(service, { replicas: 1, message: use }, term)]; // Z1
    return demand.kind === 'drained' ? this.#stops(service, term) : []; // Z3
  }

  /** Z6, for a revision that has been rolled out (Z4). */
  #isQueued({ metadata, status }: Service): boolean {
    return (
      status.conditions.some(({ reason }) => reason === awaitingSwap) &&
      this.#options.view.revisionsOf(metadata.name).at(-1)?.result === 'complete'
    );
  }

  /** Scales a model to zero in favour of `successor`, and stops it once it is drained (Z5). */
  #planSwap(service: Service, successor: string, term: number): readonly CommandBody[] {
    if (service.spec.replicas > 0)
      return [scaling(service, { replicas: 0, message: `it was swapped out for ${successor}` }, term)];
    return this.#options.demand.isDrained(service.metadata.name) ? this.#stops(service, term) : [];
  }

  #stops(service: Service, term: number): readonly CommandBody[] {
    return this.#options.view
      .assignmentsOfService(service.metadata.name)
      .filter((one) => one.spec.desired === 'running')
      .map((one) => Object.assign(stopping(one, service, 'unwanted'), { fence: { term } }));
  }

  /** Why the service needs a replica; undefined if it needs none. */
  #useOf({ spec, status }: Service, demand: ServiceDemand): string | undefined {
    if (demand.kind === 'used') return `${demand.requests} request(s) arrived on ${demand.node}`;
    const { queue } = spec.scale ?? {};
    const length = queue === undefined ? 0 : this.#options.queueLength(queue);
    if (length > 0) return `the queue ${queue} has ${length} message(s)`;
    const due = status.hooks?.find(({ isUnknown }) => isUnknown !== true);
    return due && `${due.hook} of revision ${due.revision} is due`;
  }
}

/** A service may sleep only once its rollout is complete (Z4). */
const isRolledOut = ({ metadata, status }: Service): boolean =>
  status.observedGeneration === metadata.generation && resultOf(status.conditions) === 'complete';
