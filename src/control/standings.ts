// The standing of each node: its replicas and the room they leave, kept from one scheduling pass to the next.
//
// Only the standings of nodes whose rows have changed are added up again; of a node that has only gained replicas, only these. They stay
// in the order of their use, so that a pass that spreads replicas looks at few of them.

import { present } from '../lib/assert.ts';
import { firstWhere } from '../lib/first-where.ts';
import { rememberLast } from '../lib/remember-last.ts';
import { milli, type Room, roomBeside, roomOf } from '../protocol/fit.ts';
import type { Assignment, Node } from '../protocol/objects.ts';
import { isLive } from '../protocol/replica.ts';
import type { RowChange, View } from '../state/view.ts';

/** The cpu and memory that the replicas of a node reserve, and their number. */
export interface Use {
  readonly milliCpu: number;
  readonly memory: number;
  readonly replicas: number;
}

export const byUse = (a: Use, b: Use): number =>
  a.milliCpu - b.milliCpu || a.memory - b.memory || a.replicas - b.replicas;

/** What orders a node among the others: its use, then its name. */
export interface Rank {
  /** In the order of names. */
  readonly position: number;
  readonly use: Use;
}

const byRank = (a: Rank, b: Rank): number => byUse(a.use, b.use) || a.position - b.position;

/** Where `rank` stands or belongs in `ranks`, which are in order. */
export const placeInOrder = (ranks: readonly Rank[], rank: Rank): number =>
  firstWhere(ranks, (other) => byRank(rank, other) <= 0);

/** A node and its replicas, as the rows of the state have them. */
export interface Standing extends Rank {
  readonly name: string;
  readonly node: Node;
  readonly assignments: readonly Assignment[];
  readonly room: Room;
}

/** All nodes at one moment. */
export interface StandingsNow {
  readonly byName: readonly Standing[];
  /** The least used first. */
  readonly byUse: readonly Standing[];
  /** The position of each name. */
  readonly positions: ReadonlyMap<string, number>;
  /** The values that nodes have for a label; undefined stands for those without it. */
  readonly valuesOf: (label: string) => ReadonlySet<string | undefined>;
  /** Positions of the nodes that are not among `names`, a set that never changes. */
  readonly outside: (names: ReadonlySet<string>) => readonly number[];
}

type NodesView = Pick<View, 'nodes' | 'assignmentsOfNode'>;

export class Standings {
  #known: StandingsNow | undefined;
  /** Positions of the nodes whose rows have changed. */
  readonly #stale = new Set<number>();

  /** To be told of every change of the view. */
  onChanges(changes: readonly RowChange[]): void {
    for (const { before, after } of changes) {
      const row = after ?? before;
      if (row?.kind !== 'Node' && row?.kind !== 'Assignment') continue;
      if (row.kind === 'Node' && (before === undefined || after === undefined)) this.#known = undefined;
      const position = this.#known?.positions.get(row.kind === 'Node' ? row.metadata.name : row.spec.node);
      if (position !== undefined) this.#stale.add(position);
    }
  }

  of(view: NodesView): StandingsNow {
    this.#known = this.#known === undefined ? allOf(view) : this.#renewed(this.#known, view);
    this.#stale.clear();
    return this.#known;
  }

  #renewed(known: StandingsNow, view: NodesView): StandingsNow {
    if (this.#stale.size === 0) return known;
    const byName = known.byName.slice();
    const byUse = known.byUse.slice();
    let isRelabelled = false;
    for (const position of this.#stale) {
      const before = present(byName[position], 'a position has a standing');
      const node = present(view.nodes.get(before.name), 'the deletion of a node is told');
      const standing = standingOf(node, position, view, before);
      byName[position] = standing;
      byUse.splice(byUse.indexOf(before), 1);
      byUse.splice(placeInOrder(byUse, standing), 0, standing);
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

function standingOf(node: Node, position: number, view: NodesView, before?: Standing): Standing {
  const { name } = node.metadata;
  const assignments = view.assignmentsOfNode(name);
  const { capacity } = node.status;
  const added =
    before?.node.status.capacity === capacity ? addedTo(before.assignments, assignments) : undefined;
  const [room, replicas] =
    before === undefined || added === undefined
      ? [roomOf(node, assignments), assignments.filter(isLive).length]
      : [roomBeside(before.room, added), before.use.replicas + added.filter(isLive).length];
  const use = {
    milliCpu: milli(capacity.cpu) - room.milliCpu,
    memory: capacity.memory - room.memory,
    replicas,
  };
  return { name, position, node, assignments, room, use };
}

/** The rows of `now` that are new; undefined if one of `before` has changed or is gone. Both are in the same order. */
function addedTo(before: readonly Assignment[], now: readonly Assignment[]): Assignment[] | undefined {
  const added: Assignment[] = [];
  let kept = 0;
  for (const row of now) {
    if (row === before[kept]) kept += 1;
    else added.push(row);
  }
  return kept === before.length ? added : undefined;
}
