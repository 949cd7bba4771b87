// The standing of each node: its replicas and the room they leave, kept from one scheduling pass to the next.
//
// A pass looks at every node, however little it places. So a standing holds all that such a look needs, and only those of nodes whose
// rows have changed are added up again.

import { milli, type Room, roomOf } from '../protocol/fit.ts';
import type { Assignment, Node } from '../protocol/objects.ts';
import { isLive } from '../protocol/replica.ts';
import type { View } from '../state/view.ts';

/** A node and its replicas, as the rows of the state have them. */
export interface Standing {
  readonly name: string;
  readonly node: Node;
  readonly assignments: readonly Assignment[];
  readonly room: Room;
  /** The cpu and memory that its replicas reserve, and their number. */
  readonly milliInUse: number;
  readonly bytesInUse: number;
  readonly replicasTotal: number;
  /** The key of the last search that it fitted: later passes do not judge it again. */
  fitted: string | undefined;
}

export class Standings {
  #known: readonly Standing[] = [];
  #positions: ReadonlyMap<string, number> = new Map();

  /** In the order of names, and the position of each name. */
  of(view: Pick<View, 'nodes' | 'assignmentsOfNode'>): {
    readonly standings: readonly Standing[];
    readonly positions: ReadonlyMap<string, number>;
  } {
    let areSameNames = true;
    const standings = Array.from(view.nodes.values(), (node, position) => {
      let before = this.#known[position];
      if (before?.node !== node && before?.name !== node.metadata.name) {
        areSameNames = false;
        before = this.#known[this.#positions.get(node.metadata.name) ?? -1];
      }
      const assignments = view.assignmentsOfNode(before?.name ?? node.metadata.name);
      return before !== undefined && before.node === node && areSame(before.assignments, assignments)
        ? before
        : standingOf(node, assignments);
    });
    if (!areSameNames || standings.length !== this.#known.length) {
      this.#positions = new Map(standings.map(({ name }, position) => [name, position]));
    }
    this.#known = standings;
    return { standings, positions: this.#positions };
  }
}

const areSame = (a: readonly Assignment[], b: readonly Assignment[]): boolean =>
  a === b || a.length + b.length === 0;

function standingOf(node: Node, assignments: readonly Assignment[]): Standing {
  const { cpu, memory } = node.status.capacity;
  const room = roomOf(node, assignments);
  return {
    name: node.metadata.name,
    node,
    assignments,
    room,
    milliInUse: milli(cpu) - room.milliCpu,
    bytesInUse: memory - room.memory,
    replicasTotal: assignments.filter(isLive).length,
    fitted: undefined,
  };
}
