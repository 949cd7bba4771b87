// The types of the consensus core: identities, the log, messages, inputs and effects. All are plain values,
// without promises, handles or clocks, so that a run can be recorded, replayed, sent and compared.
// Sources: Ongaro's dissertation (§), raft-extended; rules R1–R12 are listed in
// docs/internals/architecture/durability.md.

import { assertCount, type Brand } from '../src/lib/brand.ts';

/**
 * A peer's name in cluster.toml, such as `pi-1`. It survives the loss of a disk; a {@link StoreId} does not.
 */
export type PeerId = Brand<string, 'PeerId'>;
/**
 * The identity of a peer's disk: 32 random hex digits, durable before any peer learns it. Raft votes by it.
 */
export type StoreId = Brand<string, 'StoreId'>;
/** Hash of the genesis record: 32 hex digits. */
export type ClusterId = Brand<string, 'ClusterId'>;
export type Term = Brand<number, 'Term'>;
/** Position in the log. The first entry, the genesis record, has index 1. */
export type LogIndex = Brand<number, 'LogIndex'>;
/** Number of a persist operation, rising by one within a run. */
export type OperationId = Brand<number, 'OperationId'>;
/** Chosen by the driver and unique within a run; matches a proposal or a read with its outcome. */
export type RequestId = Brand<number, 'RequestId'>;

export const asPeerId = (value: string): PeerId => value as PeerId;
export const asStoreId = (value: string): StoreId => value as StoreId;
export const asClusterId = (value: string): ClusterId => value as ClusterId;
export const asTerm = (value: number): Term => (assertCount(value), value as Term);
export const asIndex = (value: number): LogIndex => (assertCount(value), value as LogIndex);
export const asOperation = (value: number): OperationId => (assertCount(value), value as OperationId);
export const asImpairment = (value: number): Impairment => (assertCount(value), value as Impairment);
export const asRequestId = (value: number): RequestId => (assertCount(value), value as RequestId);

// ── The log ──────────────────────────────────────────────────────────────────────────────────────────────

/** A member as the log names it. Addresses are not identity: they may change, the store id may not. */
export interface Member {
  readonly storeId: StoreId;
  readonly peerId: PeerId;
  /** URL of its HTTP API, such as `http://127.0.0.1:6060`. */
  readonly api: string;
  /** `host:port` of its Raft transport. */
  readonly raft: string;
}

/** A member that holds the log but neither votes nor counts (§4.2.1). */
export interface Learner extends Member {
  /** `voter`: the leader promotes it as soon as it has caught up. */
  readonly wants: 'voter' | 'learner';
  /** The voter that it replaces when it is promoted. */
  readonly replaces: StoreId | undefined;
}

/** The members and their roles. A store id appears twice only for a voter that is in both sets. */
export interface Membership {
  readonly voters: readonly Member[];
  /** The old voters during joint consensus (§4.3); empty otherwise. */
  readonly outgoing: readonly Member[];
  readonly learners: readonly Learner[];
  /** Permanently removed stores, the latest last; at most `removedMax` of them. */
  readonly removed: readonly StoreId[];
}

/** A membership that takes effect as soon as the entry at `index` is in the log, committed or not (§4.1). */
export interface Configuration extends Membership {
  readonly index: LogIndex;
}

/** Entry 1 of every log of a cluster: the same bytes on every founder. */
export interface Genesis {
  readonly clusterId: ClusterId;
  /** The cluster's name from cluster.toml. */
  readonly name: string;
  /** Sorted by store id. */
  readonly founders: readonly Member[];
  /** The feature level at which the state machine begins. A cluster that was restored, or founded before 0.6.0, has none. */
  readonly level?: number | undefined;
}

export type EntryPayload =
  | { readonly kind: 'genesis'; readonly genesis: Genesis }
  /** The first entry of a leader's term: commits what came before it (§5.4.2, R6). */
  | { readonly kind: 'noop' }
  /**
   * A membership change. `note`: the driver's record of the requester; opaque to the core, absent for
   * automatic changes.
   */
  | { readonly kind: 'configuration'; readonly membership: Membership; readonly note?: string }
  /** One command, encoded by the driver; opaque to the core. */
  | { readonly kind: 'command'; readonly data: Uint8Array };

export interface Entry {
  readonly index: LogIndex;
  readonly term: Term;
  /** Milliseconds since 1970, stamped by the leader, never below the entry before. Applying needs no clock. */
  readonly time: number;
  readonly payload: EntryPayload;
}

/** The entry just before a log's first; all zero, without a configuration, if the log was never compacted. */
export interface LogBase {
  readonly index: LogIndex;
  readonly term: Term;
  /** The time stamped into that entry: no later one is stamped below it. */
  readonly time: number;
  /** The newest at or below `index`. */
  readonly configuration: Configuration | undefined;
}

/** The base of a log that was never compacted. */
export const noBase: LogBase = { index: asIndex(0), term: asTerm(0), time: 0, configuration: undefined };

/** A state that has applied everything up to `index`, and can replace that prefix of the log (§5.1). */
export interface Snapshot extends LogBase {
  readonly configuration: Configuration;
  /** Names the state's content; opaque to the core. */
  readonly hash: string;
}

/** Persistent state besides the log: one record, written atomically (R1). */
export interface HardState {
  readonly term: Term;
  readonly vote: StoreId | undefined;
}

// ── Messages between cores ───────────────────────────────────────────────────────────────────────────────

/** Non-zero if a disk lost entries that it may have acknowledged; the number identifies the reporting run. */
export type Impairment = Brand<number, 'Impairment'>;
export const unimpaired = 0 as Impairment;

/** The cause of a campaign. It decides whether peers with an active leader consider the request (§4.2.3). */
export type VoteCause =
  | { readonly kind: 'timeout' }
  /** The leader of the previous term transferred its leadership (§3.10). */
  | { readonly kind: 'transfer' }
  /** The process that led `term` is dead. Considered only by peers that detected this too. */
  | { readonly kind: 'lost'; readonly leader: StoreId; readonly term: Term };

interface Addressed {
  readonly from: StoreId;
  readonly to: StoreId;
  readonly term: Term;
}

export type Message =
  | (Addressed & {
      /** `preVote: true` asks without raising any term; `term` is then the one that would be campaigned in. */
      readonly kind: 'voteRequest';
      readonly preVote: boolean;
      readonly cause: VoteCause;
      readonly lastIndex: LogIndex;
      readonly lastTerm: Term;
    })
  | (Addressed & { readonly kind: 'voteResponse'; readonly preVote: boolean; readonly granted: boolean })
  | (Addressed & {
      readonly kind: 'appendRequest';
      readonly previousIndex: LogIndex;
      readonly previousTerm: Term;
      /** Contiguous from `previousIndex + 1`. */
      readonly entries: readonly Entry[];
      readonly commit: LogIndex;
    })
  | (Addressed & {
      readonly kind: 'appendResponse';
      readonly impairment: Impairment;
      readonly outcome:
        /** The sender's log equals the leader's up to `match`, and is durable there (R4). */
        | { readonly kind: 'accepted'; readonly match: LogIndex }
        /**
         * No entry `rejected` with the term the leader named. The follower's log has term `hintTerm` at
         * `hintIndex`, the highest index at which the two logs can still agree (§5.3, accelerated).
         */
        | {
            readonly kind: 'rejected';
            readonly rejected: LogIndex;
            readonly hintIndex: LogIndex;
            readonly hintTerm: Term;
          };
    })
  | (Addressed & {
      /** Control connection only, so that it never waits behind entries. */
      readonly kind: 'heartbeatRequest';
      /** Increases with every round of a leader; a response confirms its round. */
      readonly round: number;
      /** Never above what the receiver is known to match. */
      readonly commit: LogIndex;
    })
  | (Addressed & {
      readonly kind: 'heartbeatResponse';
      readonly impairment: Impairment;
      /** The sender's disk is full: it accepts no entries. */
      readonly full: boolean;
      /**
       * The confirmed round; 0 in response to a leader of an older term, whose rounds prove nothing in this
       * one.
       */
      readonly round: number;
    })
  /** The recipient with this impairment counts again once entry `index` of this term is durable there. */
  | (Addressed & { readonly kind: 'mended'; readonly impairment: Impairment; readonly index: LogIndex })
  /** Leadership transfer: the recipient campaigns immediately, without a pre-vote (§3.10). */
  | (Addressed & { readonly kind: 'timeoutNow' })
  | (Addressed & { readonly kind: 'readRequest'; readonly requestId: RequestId })
  | (Addressed & {
      readonly kind: 'readResponse';
      readonly requestId: RequestId;
      /** Undefined: the sender is not the leader, or has too many pending reads. */
      readonly index: LogIndex | undefined;
    });

// ── Inputs ───────────────────────────────────────────────────────────────────────────────────────────────

export type Input =
  /** The current time (monotonic ms). Every 10 to 50 ms; a late tick is legal and detected. */
  | { readonly kind: 'tick'; readonly now: number }
  | { readonly kind: 'receive'; readonly message: Message }
  /**
   * `time`: wall clock in ms, raised to the last entry's if below it. The outcome is in `Ready.proposals`.
   */
  | {
      readonly kind: 'propose';
      readonly requestId: RequestId;
      readonly time: number;
      readonly data: Uint8Array;
    }
  /**
   * Changes the membership, if `basedOn` is still the index of the configuration. `time` as in `propose`.
   * `note` is stored in the entry. The outcome is in `Ready.changes`.
   */
  | {
      readonly kind: 'changeMembers';
      readonly requestId: RequestId;
      readonly time: number;
      readonly basedOn: LogIndex;
      readonly change: MemberChange;
      readonly note?: string;
    }
  /** Requests an index at which a read is linearizable (§6.4). The outcome is in `Ready.reads`. */
  | { readonly kind: 'read'; readonly requestId: RequestId }
  /**
   * Transfers leadership to `to`, or to the most up-to-date reachable voter. The outcome is in
   * `Ready.transfers`.
   */
  | { readonly kind: 'transfer'; readonly requestId: RequestId; readonly to: StoreId | undefined }
  /**
   * The latest process of that store is dead, not just silent. Reported before any message from a later one.
   */
  | { readonly kind: 'peerLost'; readonly storeId: StoreId }
  /** The write in flight takes longer than on a healthy disk; `persisted` clears this. */
  | { readonly kind: 'diskStalled' }
  /** The disk has no space left for entries, though still for term and vote; or it has space again. */
  | { readonly kind: 'diskFull'; readonly full: boolean }
  /** This peer's state differs from the others', so it should not lead; or it matches again. */
  | { readonly kind: 'distrusted'; readonly distrusted: boolean }
  /** The learners that may become voters once they have caught up; undefined: all of them, as at the start. */
  | { readonly kind: 'promotable'; readonly learners: readonly StoreId[] | undefined }
  /** The operation of that number, and so every one before it, is durable. */
  | { readonly kind: 'persisted'; readonly operation: OperationId }
  /** The state has applied everything up to `index`. */
  | { readonly kind: 'applied'; readonly index: LogIndex }
  /**
   * The one response to a request in `Ready.loads`: entries contiguous from its `from`, possibly fewer than
   * requested. None is legal only for a follower's load, if they were truncated or compacted before the read.
   */
  | { readonly kind: 'loaded'; readonly purpose: LoadPurpose; readonly entries: readonly Entry[] }
  /**
   * Entries at and below `base`, which is applied and durable in the state, are about to be compacted (R9).
   */
  | { readonly kind: 'compacted'; readonly base: LogIndex }
  /**
   * The one response to a request in `Ready.snapshots`: everything up to `index` is durable on the receiver.
   * Undefined if the transfer failed.
   */
  | { readonly kind: 'snapshotSent'; readonly storeId: StoreId; readonly index: LogIndex | undefined }
  /**
   * A snapshot is staged, complete, verified and durable. `term`: the sender's, no lower than the snapshot's.
   */
  | { readonly kind: 'snapshotReceived'; readonly term: Term; readonly snapshot: Snapshot };

// ── Member changes ──────────────────────────────────────────────────────────────────────────────────────

export type MemberChange =
  | { readonly kind: 'add'; readonly member: Member; readonly wants: Learner['wants'] }
  /**
   * Replaces a disk under the same peer name: the new one joins as a learner, then swaps in one joint change.
   */
  | { readonly kind: 'replace'; readonly old: StoreId; readonly member: Member }
  /** Makes a voter of a learner that has caught up. */
  | { readonly kind: 'promote'; readonly storeId: StoreId }
  | { readonly kind: 'remove'; readonly storeId: StoreId }
  /** Changes the addresses of these members. Membership and voters stay the same. */
  | { readonly kind: 'readdress'; readonly places: readonly Place[] };

/** Where a member is reached. */
export type Place = Pick<Member, 'storeId' | 'api' | 'raft'>;

// ── Outcomes of requests ─────────────────────────────────────────────────────────────────────────────────

export type ProposalOutcome =
  /** In the leader's log at `index` of `term`. It will be committed there, or another term's entry will. */
  | {
      readonly kind: 'appended';
      readonly requestId: RequestId;
      readonly index: LogIndex;
      readonly term: Term;
    }
  /** Certainly not in any log. */
  | {
      readonly kind: 'refused';
      readonly requestId: RequestId;
      /** `TRANSFERRING`: a leadership transfer is in progress, so another peer will lead shortly. */
      readonly reason: 'NOT_LEADER' | 'TRANSFERRING' | 'BUSY';
    };

export type ReadOutcome =
  /** A read is linearizable once the state has applied `index` (R12). */
  | { readonly kind: 'confirmed'; readonly requestId: RequestId; readonly index: LogIndex }
  | { readonly kind: 'refused'; readonly requestId: RequestId; readonly reason: 'NO_LEADER' | 'BUSY' };

export type TransferOutcome =
  /** This peer has stepped down. A later status shows the new leader, if any. */
  | { readonly kind: 'ended'; readonly requestId: RequestId }
  /** This peer is still the leader, or never was. */
  | {
      readonly kind: 'refused';
      readonly requestId: RequestId;
      readonly reason:
        | 'NOT_LEADER'
        /** No other voter has that store. */
        | 'UNKNOWN_TARGET'
        /** No other voter that could lead has responded recently. */
        | 'NO_TARGET'
        /** The target cannot lead: its disk is full or impaired, or it needs a snapshot first. */
        | 'UNFIT_TARGET'
        | 'TRANSFERRING'
        /** The target did not catch up within `electionMaxMs`. */
        | 'TIMED_OUT';
    };

export type ChangeRefusal =
  | 'NOT_LEADER'
  /** The leader has not yet committed an entry of its term: another configuration may still win. */
  | 'NO_OP_NOT_COMMITTED'
  /**
   * A leadership transfer is in progress, or waits for a voter with space because this leader's disk is full.
   */
  | 'TRANSFERRING'
  /** The last change is not committed, or its old voters have not left yet. */
  | 'CHANGE_IN_PROGRESS'
  /** `basedOn` is not the index of the configuration any more. */
  | 'CONFIGURATION_MOVED'
  | 'UNKNOWN_MEMBER'
  /** That store, or that peer's name, is a member; or the one to be promoted is a voter. */
  | 'ALREADY_MEMBER'
  /** That store was removed permanently. */
  | 'REMOVED'
  | 'TOO_MANY_MEMBERS'
  /** The learner lacks entries committed a heartbeat ago, has a full disk, or has not responded recently. */
  | 'LAGGING'
  | 'LAST_VOTER'
  /** No majority of the new voters has responded recently: the change could never be committed. */
  | 'QUORUM_AT_RISK';

export type ChangeOutcome =
  /** As for a proposal. A change of voters is done with the next configuration that is not joint. */
  | {
      readonly kind: 'appended';
      readonly requestId: RequestId;
      readonly index: LogIndex;
      readonly term: Term;
    }
  /** Nothing has changed. */
  | { readonly kind: 'refused'; readonly requestId: RequestId; readonly reason: ChangeRefusal };

// ── Effects ──────────────────────────────────────────────────────────────────────────────────────────────

/**
 * One atomic write: snapshot, hard state, truncation and entries. At most one is in flight; the next one
 * carries all changes made meanwhile.
 */
export interface PersistOperation {
  readonly operation: OperationId;
  /** Present when it changed since the last operation. */
  readonly hardState: HardState | undefined;
  /**
   * First switch the state to this staged snapshot, then drop every entry: the log restarts after it (R10).
   */
  readonly install: Snapshot | undefined;
  /** Drop every entry at and above this index first. */
  readonly truncateFrom: LogIndex | undefined;
  /** The disk is repaired: after a restart it is no longer impaired. */
  readonly mended: boolean;
  /** Contiguous with what the log holds after the truncation. */
  readonly entries: readonly Entry[];
}

/** Why evicted entries are read from disk. */
export type LoadPurpose =
  | { readonly kind: 'apply' }
  | { readonly kind: 'follower'; readonly storeId: StoreId };

export interface LoadRequest {
  readonly purpose: LoadPurpose;
  /** Entries in `[from, to)`, at most about `bytesMax` bytes but at least one. */
  readonly from: LogIndex;
  readonly to: LogIndex;
  readonly bytesMax: number;
}

/** A follower needs compacted entries: stream it a snapshot. At most one per follower is in flight. */
export interface SnapshotRequest {
  readonly to: StoreId;
  /** Of at least this index. */
  readonly atLeast: LogIndex;
}

/** The effects that a driver must carry out, in the order of the fields. */
export interface Ready {
  /** Send now: their basis is durable. Keep the order for each recipient. */
  readonly messages: readonly Message[];
  /** Start this write without waiting for it; report `persisted` when it is durable. */
  readonly persist: PersistOperation | undefined;
  /** Read these from the log, and respond to each with `loaded`. */
  readonly loads: readonly LoadRequest[];
  /** Respond to each with `snapshotSent`. */
  readonly snapshots: readonly SnapshotRequest[];
  /** Staged snapshots whose entries this log already has. Delete them. */
  readonly discard: readonly Snapshot[];
  readonly proposals: readonly ProposalOutcome[];
  readonly changes: readonly ChangeOutcome[];
  readonly transfers: readonly TransferOutcome[];
  /** Committed and locally durable (R7), in order, each exactly once per run. Report `applied`. */
  readonly apply: readonly Entry[];
  readonly reads: readonly ReadOutcome[];
}
