// The proxy's view of the cluster: the rows of the agent that has the newest ones.
// Owns: the rows of each attached node. Does not own: those nodes' replicas, which their agents report (local-nodes.ts).
//
// T1. A change is announced once, with all rows that it touches. Listeners then read the table, and drop any state that
//     contradicts it.

import {
  membersKey,
  type NetworkKey,
  type NetworkKind,
  type NetworkRowOf,
  parseNetworkKey,
} from '../model/network/network-rows.ts';
import type { SetVersion } from '../protocol/agent/agent.ts';
import type { ToProxy } from '../protocol/agent/proxy-link.ts';

type Rows = Map<string, NetworkRowOf[NetworkKind]>;
type RowsMessage = Extract<ToProxy, { type: 'rows' }>;

interface Known {
  version: SetVersion;
  rows: Rows;
}

export class NetworkTable {
  /** By node. */
  readonly #known = new Map<string, Known>();
  readonly #listeners = new Set<(changed: readonly NetworkKey[]) => void>();
  #current: Rows = new Map();

  get<Kind extends NetworkKind>(kind: Kind, name: string): NetworkRowOf[Kind] | undefined {
    return this.#current.get(`${kind}/${name}`) as NetworkRowOf[Kind] | undefined;
  }

  /** Every key passes while the cluster sends no list of members. */
  isMember(node: string, key: string): boolean {
    return !this.#current.has(membersKey) || this.get('member', node)?.key === key;
  }

  /** The rows as an agent would send them, for a handover. */
  get told(): RowsMessage | undefined {
    const newest = this.#newest;
    return (
      newest && {
        type: 'rows',
        version: newest.version,
        complete: true,
        rows: Object.fromEntries(newest.rows),
      }
    );
  }

  /** In no order. */
  entries<Kind extends NetworkKind>(
    kind: Kind,
  ): readonly (readonly [name: string, row: NetworkRowOf[Kind]])[] {
    return [...this.#current].flatMap(([key, row]) => {
      const parsed = parseNetworkKey(key);
      return parsed?.kind === kind ? [[parsed.name, row as NetworkRowOf[Kind]] as const] : [];
    });
  }

  /** Returns a function that unsubscribes. */
  onChange(listener: (changed: readonly NetworkKey[]) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Applies rows from the agent of `node`. */
  update(node: string, { version, complete, rows }: Omit<RowsMessage, 'type'>): void {
    const known = this.#known.get(node);
    if (!complete && known === undefined) return;
    const next: Rows = new Map(complete ? [] : known?.rows);
    for (const [key, row] of Object.entries(rows)) {
      if (row === null) next.delete(key);
      else if (parseNetworkKey(key) !== undefined) next.set(key, row);
    }
    this.#known.set(node, { version, rows: next });
    this.#choose();
  }

  /** Its agent has detached. */
  forget(node: string): void {
    if (this.#known.size > 1) this.#known.delete(node); // L2 of proxy-link.ts
    this.#choose();
  }

  get #newest(): Known | undefined {
    return [...this.#known.values()].toSorted((a, b) => compare(b.version, a.version))[0];
  }

  #choose(): void {
    const newest = this.#newest;
    if (newest === undefined || newest.rows === this.#current) return;
    const before = this.#current;
    this.#current = newest.rows;
    const keys = new Set([...before.keys(), ...newest.rows.keys()]);
    const changed = [...keys].filter((key) => !isSame(before.get(key), newest.rows.get(key)));
    if (changed.length > 0) for (const listener of this.#listeners) listener(changed as NetworkKey[]);
  }
}

const compare = (a: SetVersion, b: SetVersion): number =>
  a.epoch - b.epoch || a.term - b.term || a.version - b.version;

/** Each message brings new row objects, so they are compared by content. */
const isSame = (a: unknown, b: unknown): boolean => a === b || JSON.stringify(a) === JSON.stringify(b);
