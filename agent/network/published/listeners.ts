// Finds the ports on which the containers on this node's network listen (P4 of plan.ts).

import { type PortFacts, portFactLimits } from '../../../src/model/network/port-facts-schema.ts';
import { agentLimits } from '../../limits.ts';
import type { ModuleHost } from '../../module.ts';
import { isAttempt } from '../../replicas/attempt.ts';
import { markOf } from '../../runtimes/process/process-table.ts';
import { type Listener, Sockets } from './sockets.ts';

type Host = Pick<ModuleHost, 'agentId' | 'runtimes' | 'supervisor'>;

export class Listeners {
  readonly sockets = new Sockets();
  readonly #host: Host;
  readonly #onDue: () => void;
  #timer: NodeJS.Timeout | undefined;

  /** `onDue`: a container has just started, and may listen by now. */
  constructor(host: Host, onDue: () => void) {
    this.#host = host;
    this.#onDue = onDue;
  }

  /** The services of those containers, by assignment. */
  get services(): ReadonlyMap<string, string> {
    const own = this.#host
      .supervisor()
      .running.filter(
        ({ assigned }) => assigned.workload.container?.network === 'host' && !isAttempt(assigned),
      );
    return new Map(own.map(({ assigned }) => [assigned.assignmentId, assigned.service]));
  }

  /** Those of `all` that belong to them, and serve `address`. */
  among(all: readonly Listener[], address: string | undefined): NonNullable<PortFacts['listening']> {
    const { agentId, supervisor, runtimes } = this.#host;
    const { services } = this;
    if (services.size === 0) return [];
    const isYoung = supervisor().statuses.some(
      ({ assignmentId, startedAt = '' }) =>
        services.has(assignmentId) && Date.now() - Date.parse(startedAt) < agentLimits.youngListenerMs,
    );
    clearTimeout(this.#timer);
    if (isYoung) this.#timer = setTimeout(this.#onDue, agentLimits.listenerScanMs).unref();
    const byMark = new Map(
      [...services].map(([id, service]) => [
        String(markOf(agentId, runtimes.container.placeOf(id))),
        service,
      ]),
    );
    const serving = all.filter(({ host = address }) => host === address);
    const marks = this.sockets.marksOf(serving, new Set(byMark.keys()));
    const found = serving.flatMap(({ protocol, port, inode }) => {
      const service = byMark.get(marks.get(inode) ?? '');
      return service === undefined ? [] : [[`${protocol} ${port}`, { service, protocol, port }] as const];
    });
    return [...new Map(found).values()].sort((a, b) => a.port - b.port).slice(0, portFactLimits.listeningMax);
  }
}
