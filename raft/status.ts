// The status of a core, read by users, metrics, controllers and the compaction of logs.

import type { Configuration, LogIndex, StoreId, Term } from './types.ts';

type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

/** What a leader knows of one member's log. */
export interface MemberProgress {
  readonly kind: 'probe' | 'replicate' | 'snapshot';
  /** Entries up to here are durable on the member. */
  readonly match: LogIndex;
  /** The lowest index that may still be sent to it. */
  readonly needs: LogIndex;
  /** Time of its last response (monotonic ms). */
  readonly lastHeardMs: number | undefined;
}

/** A read-only view of the core, for operators, metrics and the barrier. */
export interface RaftStatus {
  readonly role: Role;
  readonly term: Term;
  readonly leader: StoreId | undefined;
  readonly commit: LogIndex;
  readonly applied: LogIndex;
  readonly lastIndex: LogIndex;
  /** Entries at and below this index are compacted; 0 if none are. */
  readonly base: LogIndex;
  /** The highest index that is durable here. */
  readonly durable: LogIndex;
  /**
   * The disk lost entries that it may have acknowledged: this peer neither votes nor counts until it is
   * repaired.
   */
  readonly impaired: boolean;
  /** The newest in the log; committed once `commit` has reached its index. */
  readonly configuration: Configuration;
  /**
   * Leader only: its no-op is applied, and a quorum responded so recently that no other leader can have been
   * elected. Controllers and the dispatcher run only while this is true.
   */
  readonly mayControl: boolean;
  /** The end of that lease (monotonic ms). After it, query the core again. */
  readonly controlUntilMs: number | undefined;
  /** Leader only: the progress of each member, including this one. */
  readonly progress: ReadonlyMap<StoreId, MemberProgress>;
  /** A follower only: when a leader was last heard (monotonic ms). */
  readonly leaderHeardMs: number | undefined;
}
