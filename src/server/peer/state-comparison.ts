// State comparison: peers exchange the hashes of their states at the same indices. The same entries must give the same rows, so
// different hashes prove a fault of a disk, a memory or a program.
// Owns: the received hashes, and the result for each peer. Does not own: the consequences (state-check.ts).
//
// G1. Only hashes of the same index are compared. The result for a peer stands until a comparison at a later index.
// G2. A peer is wrong if its hash differs from one that a majority of the voters has. Without such a majority the comparison stays
//     undecided.
// G3. It counts as undecided only once every linked voter has sent its hash of that index, or has had `limits.stateHashGraceMs` for
//     it: a peer that is merely behind proves nothing.
// G4. Bounded: for each peer the newest `limits.stateHashesKept` hashes are kept.

import { membersOf } from '../../../raft/membership.ts';
import type { Configuration, LogIndex, Member, StoreId } from '../../../raft/types.ts';
import type { Clock } from '../../lib/clock.ts';
import { limits } from '../../lib/limits.ts';
import { peerLimits } from './limits.ts';

/** The result for one peer's state. */
export type Standing =
  | { readonly kind: 'trusted' }
  /** A majority has another state. */
  | { readonly kind: 'differs'; readonly index: LogIndex }
  /** States differ, and none has a majority. */
  | { readonly kind: 'undecided'; readonly index: LogIndex };

export interface StateComparisonOptions {
  readonly self: StoreId;
  readonly clock: Clock;
  readonly configuration: () => Configuration;
  readonly isLinked: (storeId: StoreId) => boolean;
  readonly notify: (index: LogIndex, hash: string) => void;
  /** Called after each received hash: results may have changed. */
  readonly onChange: () => void;
}

export class StateComparison {
  readonly #options: StateComparisonOptions;
  /** Received hashes, by peer. */
  readonly #hashes = new Map<StoreId, Map<LogIndex, string>>();
  /** The last result for each peer, and its index (G1). */
  readonly #found = new Map<StoreId, { readonly index: LogIndex; readonly differs: boolean }>();
  /** Indices with different hashes and no majority, each with its grace period (G3). */
  readonly #graces = new Map<LogIndex, { isOver: boolean; readonly cancel: () => void }>();

  constructor(options: StateComparisonOptions) {
    this.#options = options;
  }

  /** The newest hash of this peer's own state. */
  get newest(): { readonly index: LogIndex; readonly hash: string } | undefined {
    const last = [...(this.#hashes.get(this.#options.self) ?? [])].at(-1);
    return last === undefined ? undefined : { index: last[0], hash: last[1] };
  }

  /** Whether a hash of that index was received, from any peer. */
  hasHashAt(index: LogIndex): boolean {
    for (const hashes of this.#hashes.values()) if (hashes.has(index)) return true;
    return false;
  }

  /** The state here has applied `index`, and has that hash. */
  onApplied(index: LogIndex, hash: string): void {
    this.#options.notify(index, hash);
    this.onHash(this.#options.self, index, hash);
  }

  onHash(from: StoreId, index: LogIndex, hash: string): void {
    const members = new Set(membersOf(this.#options.configuration()).map(({ storeId }) => storeId));
    if (!members.has(from)) return;
    for (const storeId of this.#hashes.keys()) if (!members.has(storeId)) this.#leave(storeId);
    const hashes = this.#hashes.get(from) ?? new Map<LogIndex, string>();
    this.#hashes.set(from, hashes);
    hashes.set(index, hash);
    if (hashes.size > peerLimits.stateHashesKept) hashes.delete(Math.min(...hashes.keys()) as LogIndex); // G4
    this.#compareAt(index);
    this.#options.onChange();
  }

  /**
   * An earlier run found that this peer's state differs. That holds until a comparison at `index` or later.
   */
  suspect(index: LogIndex): void {
    this.#found.set(this.#options.self, { index, differs: true });
  }

  /** Drops the hashes of a peer, which may send them again. */
  forget(storeId: StoreId): void {
    this.#hashes.delete(storeId);
    this.#options.onChange();
  }

  standingOf(storeId: StoreId): Standing {
    const found = this.#found.get(storeId);
    const later = [...(this.#hashes.get(storeId)?.keys() ?? [])].filter(
      (index) => index > (found?.index ?? 0),
    );
    const undecided = later.findLast((index) => this.#isUndecided(index));
    if (undecided !== undefined) return { kind: 'undecided', index: undecided };
    return found?.differs === true ? { kind: 'differs', index: found.index } : { kind: 'trusted' };
  }

  stop(): void {
    for (const { cancel } of this.#graces.values()) cancel();
    this.#graces.clear();
  }

  #leave(storeId: StoreId): void {
    this.#hashes.delete(storeId);
    this.#found.delete(storeId);
  }

  /** Marks the peers whose hash differs from that of a majority of the voters (G2). */
  #compareAt(index: LogIndex): void {
    const right = this.#majorityAt(index);
    if (right === undefined) return this.#maybeGrace(index);
    for (const [storeId, hashes] of this.#hashes) {
      const hash = hashes.get(index);
      if (hash === undefined || (this.#found.get(storeId)?.index ?? 0) > index) continue;
      this.#found.set(storeId, { index, differs: hash !== right });
    }
  }

  /** The voters' hashes of an index. */
  #ballot(index: LogIndex): readonly (string | undefined)[] {
    return this.#options.configuration().voters.map(({ storeId }) => this.#hashes.get(storeId)?.get(index));
  }

  #majorityAt(index: LogIndex): string | undefined {
    const ballot = this.#ballot(index);
    return ballot.find(
      (hash) => hash !== undefined && ballot.filter((other) => other === hash).length * 2 > ballot.length,
    );
  }

  #differsAt(index: LogIndex): boolean {
    return new Set(this.#ballot(index).filter((hash) => hash !== undefined)).size > 1;
  }

  /** G3. Only asked where there is no majority. */
  #isUndecided(index: LogIndex): boolean {
    if (!this.#differsAt(index)) return false;
    const { self, isLinked, configuration } = this.#options;
    const isAwaited = ({ storeId }: Member): boolean =>
      (storeId === self || isLinked(storeId)) && this.#hashes.get(storeId)?.has(index) !== true;
    return this.#graces.get(index)?.isOver === true || !configuration().voters.some(isAwaited);
  }

  #maybeGrace(index: LogIndex): void {
    if (this.#graces.has(index) || !this.#differsAt(index)) return;
    const { clock, onChange } = this.#options;
    const cancel = clock.after(limits.stateHashGraceMs, () => {
      grace.isOver = true;
      onChange();
    });
    const grace = { isOver: false, cancel };
    this.#graces.set(index, grace);
    const oldest = [...this.#graces.keys()][0];
    if (oldest === undefined || this.#graces.size <= peerLimits.stateHashesKept) return;
    this.#graces.get(oldest)?.cancel();
    this.#graces.delete(oldest); // G4
  }
}
