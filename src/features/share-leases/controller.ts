// Turns the share leases of services on and off with the size of the cluster, and has agents confirm them (schema.ts).

import type { Assignment } from '../../model/objects.ts';
import { type ClusterSize, isSmallCluster } from '../../model/small-cluster.ts';
import { LeaderLoop, type Propose } from '../../server/control/leader-loop.ts';
import type { RowChange, View } from '../../server/state/view.ts';

interface ShareLeaseOptions {
  readonly view: View;
  readonly size: () => ClusterSize;
  /** Whether the agent of `node` runs the replica only on its lease. It never rejects. */
  readonly isHeld: (node: string, assignmentId: string) => Promise<boolean>;
  readonly propose: Propose;
  /** Monotonic milliseconds. */
  readonly nowMs: () => number;
  readonly onError: (error: unknown) => void;
}

/** The interval between questions to agents that have not confirmed a lease. */
const retryMs = 1_000;

export class ShareLeaseController extends LeaderLoop {
  readonly #options: ShareLeaseOptions;
  /** The replicas with `shareLease`. Undefined: the rows have changed. */
  #replicas: readonly Assignment[] | undefined;
  #asksAtMs = -Infinity;

  constructor(options: ShareLeaseOptions) {
    super(options.onError);
    this.#options = options;
  }

  override start(term: number): void {
    super.start(term);
    this.#replicas = undefined;
  }

  onChanges(changes: readonly RowChange[]): void {
    const rows = changes.flatMap(({ before, after }) => [before, after]);
    if (rows.some((row) => row?.kind === 'Assignment' && hasShareLease(row))) this.#replicas = undefined;
  }

  protected next(term: number): (() => Promise<unknown>) | undefined {
    const { view, size, propose, nowMs } = this.#options;
    const replicas = (this.#replicas ??= [...view.assignments.values()].filter(hasShareLease));
    if (replicas.length === 0) return undefined;
    const isLeased = !isSmallCluster(size());
    const name = replicas
      .flatMap(({ spec }) => view.services.get(spec.service) ?? [])
      .find(({ status }) => (status.leasesShares === true) !== isLeased)?.metadata.name;
    if (name !== undefined)
      return () => propose(term, { kind: 'service.leaseShares', fence: { term }, name, isLeased });
    const offered = replicas.filter(({ spec }) => spec.shareLease === 'offered');
    if (offered.length === 0 || nowMs() < this.#asksAtMs) return undefined;
    this.#asksAtMs = nowMs() + retryMs;
    return () => Promise.all(offered.map((replica) => this.#confirm(term, replica)));
  }

  async #confirm(term: number, { metadata: { name, resourceVersion }, spec }: Assignment): Promise<void> {
    const { isHeld, propose } = this.#options;
    if (await isHeld(spec.node, name))
      await propose(term, { kind: 'assignment.holdLease', fence: { term }, name, resourceVersion });
  }
}

const hasShareLease = ({ spec }: Assignment): boolean => spec.shareLease !== undefined;
