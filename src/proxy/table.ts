// What this proxy knows of the cluster: the rows of the agent that heard the newest ones.
// Owns: the rows of each attached node. Does not own: the replicas of those nodes, which their agents know best (local-nodes.ts).
//
// T1. A change is told once, with all rows that it touches. Listeners read the table then, and keep nothing that contradicts it.

import {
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

  /** As an agent would tell them: for a proxy that takes over. */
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

  /** Answers how to end it. */
  onChange(listener: (changed: readonly NetworkKey[]) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** What the agent of `node` was told. */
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

/** Rows are never changed in place, and each message brings new ones: the same text is the same row. */
const isSame = (a: unknown, b: unknown): boolean => a === b || JSON.stringify(a) === JSON.stringify(b);
