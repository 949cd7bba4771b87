// The cluster configurations in a log (§4.1).
// Owns: the latest configuration, and those that a truncation can restore. Does not own: validation of
// changes (membership.ts).
// F1. The latest configuration in the log is in effect, committed or not; a truncation restores the previous
//     one.
// F2. The history is never empty: it starts with the configuration of genesis or, after compaction, of the
//     log's base. That one outlives its entry.
// F3. Configurations older than the latest committed one can never be restored, and are dropped.
// F4. The configuration of a snapshot replaces all those of the log, committed or not (openraft #1808).

import { assert, present } from '../src/lib/assert.ts';
import type { Quorum } from './quorum.ts';
import {
  asIndex,
  type Configuration,
  type Entry,
  type Genesis,
  type LogIndex,
  type StoreId,
} from './types.ts';

/** The initial configuration: every founder is a voter. */
export function firstConfiguration(genesis: Genesis): Configuration {
  return { index: asIndex(1), voters: genesis.founders, outgoing: [], learners: [], removed: [] };
}

export class Configurations {
  readonly #quorum: Quorum;
  /** In index order; the last is in effect. */
  #history: Configuration[];

  /**
   * `later`: the configurations in the log after `first`, in order. `quorum` starts at `first` and is kept in
   * step.
   */
  constructor(options: {
    readonly first: Configuration;
    readonly later: readonly Configuration[];
    readonly quorum: Quorum;
  }) {
    this.#quorum = options.quorum;
    this.#history = [options.first];
    for (const configuration of options.later) this.#push(configuration);
  }

  get current(): Configuration {
    return present(this.#history.at(-1), 'F2: a log has a configuration');
  }

  /**
   * Whether the store is a voter in the latest configuration known to be committed, or in a later one. A peer
   * that an uncommitted entry removes may be the only one that can commit it: the others may lack the entry,
   * and it does not vote for a shorter log (§4.2.2).
   */
  mayCampaign(storeId: StoreId): boolean {
    return this.#history.some(({ voters, outgoing }) =>
      [...voters, ...outgoing].some((voter) => voter.storeId === storeId),
    );
  }

  /** `entry` was appended to the log. */
  onAppended(entry: Entry): void {
    if (entry.payload.kind !== 'configuration') return;
    this.#push({ ...entry.payload.membership, index: entry.index });
  }

  /** The entries at and above `from` were truncated. */
  onTruncated(from: LogIndex): void {
    if (this.current.index < from) return;
    this.#history = this.#history.filter((configuration) => configuration.index < from);
    this.#quorum.adopt(this.current); // F1
  }

  /** The log restarts after a snapshot with this configuration. */
  onInstalled(configuration: Configuration): void {
    this.#history = [configuration];
    this.#quorum.adopt(configuration); // F4
  }

  onCommitted(commit: LogIndex): void {
    const newest = this.#history.findLastIndex((configuration) => configuration.index <= commit);
    if (newest > 0) this.#history = this.#history.slice(newest); // F3
  }

  #push(configuration: Configuration): void {
    assert(configuration.index > this.current.index, 'indexes rise');
    this.#history.push(configuration);
    this.#quorum.adopt(configuration);
  }
}
