// The standing of each node: its replicas and its free capacity, cached between scheduling passes.
// Only nodes whose rows have changed are recomputed; for a node that has only gained replicas, only those are
// added. Standings stay sorted by usage, so a pass that spreads replicas visits few of them.

import { present } from '../../../lib/assert.ts';
import { firstWhere } from '../../../lib/first-where.ts';
import { rememberLast } from '../../../lib/remember-last.ts';
import type { Assignment, Node, Service } from '../../../model/objects.ts';
import { milli, type FreeCapacity, freeBeside, freeCapacityOf } from '../../../model/scheduling/fit.ts';
import { isLive } from '../../../model/services/replica.ts';
import type { RowChange, View } from '../../state/view.ts';

/** The CPU and memory reserved by a node's replicas, and their number. */
export interface Use {
  readonly milliCpu: number;
  readonly memory: number;
  readonly replicas: number;
}

export const byUse = (a: Use, b: Use): number =>
  a.milliCpu - b.milliCpu || a.memory - b.memory || a.replicas - b.replicas;

/** The sort key of a node: its use, then its name. */
export interface Rank {
  /** Index in the list of nodes sorted by name. */
  readonly position: number;
  readonly use: Use;
}

const byRank = (a: Rank, b: Rank): number => byUse(a.use, b.use) || a.position - b.position;

/**
 * Inserts `rank` into the sorted `ranks`. When nodes fill evenly, one that has just taken a replica is last.
 */
export function putInOrder<T extends Rank>(ranks: T[], rank: T): void {
  const last = ranks.at(-1);
  if (last === undefined || byRank(last, rank) < 0) ranks.push(rank);
  else
    ranks.splice(
      firstWhere(ranks, (other) => byRank(rank, other) <= 0),
      0,
      rank,
    );
}

/** A node and its free capacity, according to the rows of the state. */
export interface Standing extends Rank {
  readonly name: string;
  readonly node: Node;
  readonly free: FreeCapacity;
}

/** A snapshot of all nodes. */
export interface StandingsNow {
  readonly byName: readonly Standing[];
  /** The least used first. */
  readonly byUse: readonly Standing[];
  /** The position of each name. */
  readonly positions: ReadonlyMap<string, number>;
  /** The distinct values of a label. Undefined represents nodes without it. */
  readonly valuesOf: (label: string) => ReadonlySet<string | undefined>;
  /** Positions of the nodes that are not in `names`, which must be immutable. */
  readonly outside: (names: ReadonlySet<string>) => readonly number[];
}

type NodesView = Pick<View, 'nodes' | 'assignmentsOfNode'>;

export class Standings {
  #known: StandingsNow | undefined;
  /**
   * By position, the nodes whose rows have changed: their new replicas, or undefined if all must be
   * recomputed.
   */
  #stale = new Map<number, Assignment[] | undefined>();

  /** Must be called for every change of the view. */
  onChanges(changes: readonly RowChange[]): void {
    for (const { before, after } of changes) {
      const row = after ?? before;
      if (row?.kind !== 'Node' && row?.kind !== 'Assignment') continue;
      if (row.kind === 'Node' && (before === undefined || after === undefined)) this.#known = undefined;
      const position = this.#known?.positions.get(row.kind === 'Node' ? row.metadata.name : row.spec.node);
      if (position === undefined) continue;
      if (!this.#stale.has(position)) this.#stale.set(position, []);
      if (row.kind === 'Node') continue;
      if (before === undefined) this.#stale.get(position)?.push(row);
      else this.#stale.set(position, undefined);
    }
  }

  of(view: NodesView): StandingsNow {
    this.#known = this.#known === undefined ? allOf(view) : this.#renewed(this.#known, view);
    this.#stale = new Map();
    return this.#known;
  }

  #renewed(known: StandingsNow, view: NodesView): StandingsNow {
    if (this.#stale.size === 0) return known;
    const byName = known.byName.slice();
    const byUse = known.byUse.slice();
    let isRelabelled = false;
    for (const [position, added] of this.#stale) {
      const before = present(byName[position], 'a position has a standing');
      const node = present(view.nodes.get(before.name), 'node deletions reach onChanges');
      const { free, use } = before;
      const standing =
        added === undefined || node.status.capacity !== before.node.status.capacity
          ? standingOf(node, position, view)
          : standingWith(node, position, freeBeside(free, added), use.replicas + added.filter(isLive).length);
      byName[position] = standing;
      byUse.splice(byUse.indexOf(before), 1);
      putInOrder(byUse, standing);
      isRelabelled ||= node.metadata.labels !== before.node.metadata.labels;
    }
    const valuesOf = isRelabelled ? labelValues(byName) : known.valuesOf;
    return { ...known, byName, byUse, valuesOf };
  }
}

function allOf(view: NodesView): StandingsNow {
  const byName = Array.from(view.nodes.values(), (node, position) => standingOf(node, position, view));
  const positions = new Map(byName.map(({ name, position }) => [name, position]));
  const outside = rememberLast((names: ReadonlySet<string>) =>
    [...positions].filter(([name]) => !names.has(name)).map(([, position]) => position),
  );
  return { byName, byUse: byName.toSorted(byRank), positions, valuesOf: labelValues(byName), outside };
}

function labelValues(standings: readonly Standing[]): StandingsNow['valuesOf'] {
  const all = standings.map(({ node }) => node.metadata.labels);
  return rememberLast((label) => new Set(all.map((labels) => labels[label])));
}

function standingOf(node: Node, position: number, view: NodesView): Standing {
  const assignments = view.assignmentsOfNode(node.metadata.name);
  return standingWith(node, position, freeCapacityOf(node, assignments), assignments.filter(isLive).length);
}

function standingWith(node: Node, position: number, free: FreeCapacity, replicas: number): Standing {
  return { name: node.metadata.name, position, node, free, use: useOf(node, free, replicas) };
}

export function useOf({ status: { capacity } }: Node, free: FreeCapacity, replicas: number): Use {
  return { milliCpu: milli(capacity.cpu) - free.milliCpu, memory: capacity.memory - free.memory, replicas };
}

/** Capacity that is being freed for a replica of `service` on `node`. */
export interface Claim {
  readonly service: Service;
  readonly node: string;
  /** Present in the claim of an app (D12 of scheduler.ts): `service` is the sum of one replica of each of these. */
  readonly appReplicas?: readonly Service[];
}

export const replicasOfClaim = ({ service, appReplicas }: Claim): readonly Service[] =>
  appReplicas ?? [service];
