// Decides when the open leases of nodes have ended (src/model/services/leases.ts).
//
// Each peer counts on its own monotonic clock, from the moment at which it first sees a lease. So no dates are compared, a new leader
// continues the count, and a restarted one starts it again. Only the leader that marked the node down knows its last heartbeat, and
// counts from then. A node that returns does not renew the lease of a replica that has left its set (agent/replicas/lease.ts).

import type { Assignment, Node } from '../../model/objects.ts';
import { isBoundElsewhere } from '../../model/services/binding.ts';
import type { OpenLease } from '../../model/services/leases.ts';
import { isActiveReplica, isReserving } from '../../model/services/replica.ts';
import { inheritsLease } from '../state/lease-successors.ts';
import { rowsOf } from '../state/rows.ts';
import type { RowChange, View } from '../state/view.ts';
import type { EndLeasesCommand } from './plan.ts';

export class LeaseExpiry {
  readonly #view: View;
  readonly #nowMs: () => number;
  /** By node, and by the log index of its loss: the latest moment at which it can have renewed those leases. */
  readonly #renewedMs = new Map<string, ReadonlyMap<number, number>>();

  constructor(view: View, nowMs: () => number) {
    this.#view = view;
    this.#nowMs = nowMs;
  }

  /** Called for each applied entry, also on followers. Only the leader knows since when a node is silent. */
  onChanges(changes: readonly RowChange[], silentSinceMs: (node: string) => number | undefined): void {
    for (const { before, after } of changes) {
      if (before?.kind !== 'Node') continue;
      const { name } = before.metadata;
      if (after?.kind === 'Node' && after.status.leases !== undefined)
        this.#track(after, silentSinceMs(name));
      else this.#renewedMs.delete(name);
    }
  }

  stepOf(node: Node): EndLeasesCommand | undefined {
    const { metadata, status } = node;
    if (status.leases === undefined) return undefined;
    const renewedMs = this.#track(node);
    const replicas = this.#view.assignmentsOfNode(metadata.name);
    const isOver = (lease: OpenLease): boolean =>
      lease.seconds === undefined
        ? status.state === 'ready' || isGivenUp(node, lease, this.#view)
        : this.#nowMs() - (renewedMs.get(lease.since) ?? Infinity) >= lease.seconds * 1_000;
    const leases = status.leases
      .filter((lease) => !isStopping(lease, replicas) && (isOver(lease) || runsAgain(lease, replicas)))
      .map(({ replica, since }) => ({ replica, since }));
    return leases.length === 0 ? undefined : { kind: 'node.endLeases', node: metadata.name, leases };
  }

  #track({ metadata, status }: Node, renewedMs = this.#nowMs()): ReadonlyMap<number, number> {
    const known = this.#renewedMs.get(metadata.name);
    const times = new Map(status.leases?.map(({ since }) => [since, known?.get(since) ?? renewedMs]));
    this.#renewedMs.set(metadata.name, times);
    return times;
  }
}

/** A user has removed the node, or has continued the app on another one with its volumes. */
function isGivenUp({ metadata, status }: Node, lease: OpenLease, view: View): boolean {
  const { service, app } = lease;
  const rows = rowsOf(view);
  // An heir may have begun on another node with data of its own. Only the lost replica's volume shows a user's decision.
  const heirs = rows
    .all('service')
    .filter((one) => one.status.volumes?.some(({ name }) => lease.volumes.includes(name)))
    .filter((one) => inheritsLease(one, lease, rows));
  const members = app === undefined ? [view.services.get(service) ?? []].flat() : view.membersOf(app);
  return (
    status.removing === true ||
    [...members, ...heirs].some((one) => isBoundElsewhere(one, { index: 0, node: metadata.name }))
  );
}

/** The node has returned, and stops the replica in order. It renews the lease meanwhile. */
const isStopping = ({ replica }: OpenLease, replicas: readonly Assignment[]): boolean =>
  replicas.some((one) => one.metadata.name === replica && isReserving(one) && !isActiveReplica(one));

/** The node has returned, and runs the replica itself, or a successor that has waited for its end. */
const runsAgain = ({ service, index }: OpenLease, replicas: readonly Assignment[]): boolean =>
  replicas.some(
    ({ spec, status }) => spec.service === service && spec.index === index && status.state === 'running',
  );
