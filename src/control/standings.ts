// The standing of each node: its replicas and the room they leave, kept from one scheduling pass to the next.
//
// A pass looks at every node, however little it places. So a standing holds all that such a look needs, and only those of nodes whose
// rows have changed are added up again; of a node that has only gained replicas, only these.

import { present } from '../lib/assert.ts';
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

/** A node and its replicas, as the rows of the state have them. */
export interface Standing {
  readonly name: string;
  readonly node: Node;
  readonly assignments: readonly Assignment[];
  readonly room: Room;
  readonly use: Use;
  /** What the last search asked that it fitted: later passes do not judge it again. */
  fitted: Demand | undefined;
}

/** What a service asks of nodes. An object, since comparing its long key for each node would cost as much as to judge the node. */
export interface Demand {
  readonly key: string;
}

interface Known {
  /** In the order of names. */
  readonly standings: readonly Standing[];
  /** The position of each name. */
  readonly positions: ReadonlyMap<string, number>;
}

type NodesView = Pick<View, 'nodes' | 'assignmentsOfNode'>;

export class Standings {
  #known: Known | undefined;
  /** Positions of the nodes whose rows have changed. */
  readonly #stale = new Set<number>();
  #demand: Demand | undefined;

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

  of(view: NodesView): Known {
    this.#known = this.#known === undefined ? allOf(view) : this.#renewed(this.#known, view);
    this.#stale.clear();
    return this.#known;
  }

  /** The same object as the last time, if the key is the same. */
  demandOf(key: string): Demand {
    if (this.#demand?.key !== key) this.#demand = { key };
    return this.#demand;
  }

  #renewed(known: Known, view: NodesView): Known {
    const standings = known.standings.slice();
    for (const position of this.#stale) {
      const before = present(standings[position], 'a position has a standing');
      const node = present(view.nodes.get(before.name), 'the deletion of a node is told');
      standings[position] = standingOf(node, view.assignmentsOfNode(before.name), before);
    }
    return { standings, positions: known.positions };
  }
}

function allOf(view: NodesView): Known {
  const standings = Array.from(view.nodes.values(), (node) =>
    standingOf(node, view.assignmentsOfNode(node.metadata.name)),
  );
  return { standings, positions: new Map(standings.map(({ name }, position) => [name, position])) };
}

function standingOf(node: Node, assignments: readonly Assignment[], before?: Standing): Standing {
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
  return { name: node.metadata.name, node, assignments, room, use, fitted: undefined };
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
