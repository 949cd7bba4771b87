// Remembers the *ancestors* of each volume's data: the digests of earlier generations that holders may still
// have. Each commit passes them on, so a holder that becomes the owner can name them, too.
//
// A lineage (lineage.ts) ends with its epoch, and after a rollback the numbers of that epoch stand for two
// histories. So a holder lets a later epoch overwrite its copy only if that is an ancestor (succession.ts).
//
// They are only in memory, since a forgotten one costs no more than an entry in the history.

import { copierLimits } from './limits.ts';

interface Offered {
  readonly number: number;
  readonly digest: string;
}

export class Ancestry {
  /** By uid: the ancestors of this node's copy, which stay when that becomes the volume. */
  readonly #received = new Map<string, readonly string[]>();
  /** By uid and holder: the last two generations, since it may not have committed the last one. */
  readonly #offered = new Map<string, ReadonlyMap<string, readonly Offered[]>>();

  /** This node has committed a copy with these ancestors. */
  receive(uid: string, ancestors: readonly string[]): void {
    this.#received.set(uid, ancestors);
  }

  /**
   * Records that `nodes` may commit `next`, and returns its ancestors. `follows` is the lineage so far: a
   * disk can also be rolled back while this process runs.
   */
  offer(uid: string, nodes: readonly string[], next: Offered, follows: (node: string) => number): string[] {
    const offered = new Map<string, readonly Offered[]>();
    for (const [node, earlier] of this.#offered.get(uid) ?? []) {
      const valid = earlier.filter(({ number }) => number <= follows(node));
      if (valid.length > 0) offered.set(node, valid);
    }
    for (const node of nodes) {
      const previous = offered.get(node)?.findLast(({ digest }) => digest !== next.digest);
      offered.set(node, previous === undefined ? [next] : [previous, next]);
    }
    this.#offered.set(uid, offered);
    const own = [...offered.values()].flat().map(({ digest }) => digest);
    return [...new Set([...(this.#received.get(uid) ?? []), ...own])].slice(-copierLimits.ancestorsMax);
  }

  forgetAllBut(uids: ReadonlySet<string>): void {
    for (const map of [this.#received, this.#offered])
      for (const uid of map.keys()) if (!uids.has(uid)) map.delete(uid);
  }
}
