// Chooses the replica for the next request.
// Owns: each replica's open requests and ejection. Does not own: connections (dialler.ts).
//
// B1. A replica is eligible while it is in the rows, unless its agent is attached here and reports it as not ready.
// B2. The replica with the fewest open requests wins; ties are broken at random.
// B3. A replica that refuses a connection, or fails `failuresMax` times in a row, is ejected with exponential back-off. It then
//     gets single trial requests until one succeeds.
// B4. If all are ejected, the one whose ejection ends first is tried anyway.
// B5. The replicas of a sleeping service get no requests: they are about to stop (D2 of demand.ts).
// B6. A replica on a suspect machine (reachability.ts) is the last choice.
// B7. A published port also leads to a service's only container while that is not ready, once it has had time to listen.

import type { Duplex } from 'node:stream';
import type { Clock } from '../lib/clock.ts';
import { proxyLimits } from '../lib/limits.ts';
import type { Prng } from '../lib/prng.ts';
import type { Backend, Backends, Replica, Wanted } from './backends.ts';
import type { Datagrams, DatagramReader } from './datagrams.ts';
import type { DemandTracker } from './demand.ts';
import type { Dialler } from './dialler.ts';
import type { Flow } from './flow.ts';
import type { LocalNodes } from './local-nodes.ts';
import type { NetworkTable } from './table.ts';

export interface BalancerOptions {
  readonly table: NetworkTable;
  readonly local: LocalNodes;
  readonly dialler: Pick<Dialler, 'open' | 'openDatagrams'> & Partial<Pick<Dialler, 'reachability'>>;
  readonly demand?: Pick<DemandTracker, 'begin' | 'end'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly random: Pick<Prng, 'chance'>;
}

interface Standing {
  open: number;
  /** Consecutive failures. */
  failures: number;
  /** Undefined unless the replica is ejected. */
  leftOut: { readonly untilMs: number; readonly forMs: number; nextTrialMs: number } | undefined;
}

export class Balancer implements Backends {
  readonly #options: BalancerOptions;
  /** A cache by service, cleared on each change. */
  readonly #replicas = new Map<string, readonly Replica[]>();
  /** By replica id, only for replicas with state to remember. */
  readonly #standings = new Map<string, Standing>();

  constructor(options: BalancerOptions) {
    this.#options = options;
    options.table.onChange(() => {
      this.#replicas.clear();
      this.#forget();
    });
    options.local.onChange(() => this.#replicas.clear());
  }

  choose({ service, port, preferred, isPublished, except }: Wanted): Backend | undefined {
    const nowMs = this.#options.clock.monotonicMs();
    let chosen: Replica | undefined;
    let fewest = Infinity;
    let equals = 0;
    let last: Replica | undefined; // B4
    let lastMs = Infinity;
    for (const replica of isPublished === true ? this.#runningOf(service) : this.replicasOf(service)) {
      if (except?.has(replica.id) === true) continue;
      if (port !== undefined && replica.ports[port] === undefined) continue;
      if (this.isSuspect(replica)) {
        last ??= replica; // B6
        continue;
      }
      const standing = this.#standings.get(replica.id);
      const leftOut = standing?.leftOut;
      if (leftOut !== undefined && nowMs < leftOut.nextTrialMs) {
        if (leftOut.nextTrialMs < lastMs) [last, lastMs] = [replica, leftOut.nextTrialMs];
        continue;
      }
      if (replica.id === preferred) return replica;
      const open = standing?.open ?? 0;
      if (open > fewest) continue;
      equals = open === fewest ? equals + 1 : 1;
      if (equals === 1 || this.#options.random.chance(1 / equals)) chosen = replica; // B2
      fewest = open;
    }
    return chosen ?? last;
  }

  isOffered({ id, service }: Backend): boolean {
    return this.#runningOf(service).some((replica) => replica.id === id);
  }

  shouldLeave(backend: Backend, wanted: Wanted): boolean {
    const other = this.isSuspect(backend) ? this.choose(wanted) : undefined;
    return other !== undefined && !this.isSuspect(other);
  }

  onSuspicion(listener: () => void): void {
    this.#options.dialler.reachability?.onSuspicion(listener);
  }

  /** Whether its machine seems dead. */
  isSuspect({ node }: Backend): boolean {
    const { dialler, table } = this.#options;
    if (dialler.reachability?.hasSuspects !== true) return false;
    const relay = table.get('node', node);
    return relay !== undefined && dialler.reachability.isSuspect(relay);
  }

  open(backend: Backend, port: string | undefined, flow: Flow): Promise<Duplex> {
    return this.#reach(backend, port, (replica, name, shouldLeave) =>
      this.#options.dialler.open(replica, name, { flow, shouldLeave }),
    );
  }

  openDatagrams(backend: Backend, port: string, flow: Flow, reader: DatagramReader): Promise<Datagrams> {
    return this.#reach(backend, port, (replica, name, shouldLeave) =>
      this.#options.dialler.openDatagrams(replica, name, reader, { flow, shouldLeave }),
    );
  }

  async #reach<Opened>(
    backend: Backend,
    port: string | undefined,
    open: (replica: Replica, name: string, shouldLeave: () => boolean) => Promise<Opened>,
  ): Promise<Opened> {
    const replica = this.#runningOf(backend.service).find(({ id }) => id === backend.id);
    const name = port ?? this.#options.table.get('service', backend.service)?.ports[0]?.name;
    if (replica === undefined || name === undefined) throw new Error('this replica is gone');
    try {
      return await open(replica, name, () => this.shouldLeave(replica, { service: replica.service, port }));
    } catch (error) {
      this.#leaveOut(this.#standingOf(backend.id)); // B3
      throw error;
    }
  }

  begin({ id, service }: Backend): (outcome: 'served' | 'failed') => void {
    const standing = this.#standingOf(id);
    standing.open += 1;
    this.#options.demand?.begin(service);
    const { leftOut } = standing;
    if (leftOut !== undefined) leftOut.nextTrialMs = this.#options.clock.monotonicMs() + proxyLimits.trialMs;
    return (outcome) => {
      standing.open -= 1;
      this.#options.demand?.end(service);
      // Ignore the outcome of a request that began before the ejection.
      if (standing.leftOut === leftOut) {
        standing.failures = outcome === 'served' ? 0 : standing.failures + 1;
        if (outcome === 'served') standing.leftOut = undefined;
        else if (leftOut !== undefined || standing.failures >= proxyLimits.failuresMax)
          this.#leaveOut(standing);
      }
      const isAsNew = standing.open === 0 && standing.failures === 0 && standing.leftOut === undefined;
      if (isAsNew) this.#standings.delete(id);
    };
  }

  /** Drops the state of ejected replicas that are gone or were never retried. */
  #forget(): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const [id, { open, leftOut }] of this.#standings) {
      const isPast = leftOut === undefined || nowMs > leftOut.untilMs + proxyLimits.leftOutMaxMs;
      if (open === 0 && isPast) this.#standings.delete(id);
    }
  }

  #standingOf(id: string): Standing {
    let standing = this.#standings.get(id);
    if (standing === undefined) {
      standing = { open: 0, failures: 0, leftOut: undefined };
      this.#standings.set(id, standing);
    }
    return standing;
  }

  #leaveOut(standing: Standing): void {
    const nowMs = this.#options.clock.monotonicMs();
    const { leftOut } = standing;
    if (leftOut !== undefined && nowMs < leftOut.untilMs) return; // several requests may report the same failure
    const forMs = Math.min(proxyLimits.leftOutMaxMs, (leftOut?.forMs ?? proxyLimits.leftOutMs / 2) * 2);
    standing.leftOut = { untilMs: nowMs + forMs, forMs, nextTrialMs: nowMs + forMs };
  }

  /** Those that get new requests. */
  replicasOf(service: string): readonly Replica[] {
    let replicas = this.#replicas.get(service);
    if (replicas === undefined) {
      replicas = this.#lookUp(service);
      this.#replicas.set(service, replicas);
    }
    return replicas;
  }

  /** Those that get the clients of a published port (B7). */
  #runningOf(service: string): readonly Replica[] {
    const { table, local } = this.#options;
    const ready = this.replicasOf(service);
    if (ready.length > 0) return ready;
    const { isSingle, waitsForReady, unready } = table.get('service', service) ?? {};
    if (isSingle !== true || waitsForReady === true) return ready;
    const remote = unready === undefined || local.isKnown(unready.node) ? [] : [{ ...unready, service }];
    return [...local.replicasOf(service), ...remote].filter(
      ({ startedAt = '' }) => Date.now() - Date.parse(startedAt) >= proxyLimits.listenWithinMs,
    );
  }

  /** B1. If the rows list no replica, falls back to those that local agents report as ready. */
  #lookUp(service: string): readonly Replica[] {
    const { table, local } = this.#options;
    const { replicas = [], onDemand } = table.get('service', service) ?? {};
    if (onDemand === 'asleep') return []; // B5
    const offered = replicas.flatMap((row): Replica[] => {
      const replica = { ...row, service };
      if (!local.isKnown(row.node)) return [replica];
      const told = local.replica(row.id);
      return told?.isReady === true ? [{ ...replica, ports: told.ports }] : [];
    });
    return offered.length > 0 ? offered : local.replicasOf(service).filter(({ isReady }) => isReady);
  }
}
