// The ports of a peer: log, state and transport. The peer defines these interfaces, and adapters implement them.
// Every adapter passes the suite of its port (test/storage/log-store-suite.ts, …), the in-memory ones too.
//
// Callbacks only enqueue. If a store rejects, its disk cannot be trusted, and the peer stops.

import type {
  ClusterId,
  Configuration,
  Entry,
  Genesis,
  HardState,
  LogBase,
  LogIndex,
  Message,
  PeerId,
  PersistOperation,
  Snapshot,
  StoreId,
  Term,
} from '../../../raft/types.ts';
import type { ErrorCode } from '../../lib/errors.ts';
import type { Command } from '../../model/command.ts';
import type { LeaderRequest } from '../../protocol/api/api.ts';
import type { PeerStats } from '../../protocol/api/watch.ts';
import type { Row, RowKey } from '../state/row.ts';
import type { SnapshotReceiverMessage, SnapshotSenderMessage, SnapshotStore } from './snapshots/ports.ts';

// ── Log ──────────────────────────────────────────────────────────────────────────────────────────────────

/** From `from` on (up to the next run) entries have term `term`: the whole log's terms in a few numbers. */
export interface TermRun {
  readonly from: LogIndex;
  readonly term: Term;
}

/** The identity of a peer's disk. Each value is durable before the peer sends it. */
export interface StoreIdentity {
  readonly peerId: PeerId;
  readonly storeId: StoreId;
  /** Rises by one with every start: a higher one from the same store means that the earlier process is gone. */
  readonly incarnation: number;
  /** Random ids of the last runs, newest first, starting with this one; '' where unknown. */
  readonly runs: readonly string[];
  readonly clusterId: ClusterId | undefined;
  /** Raised by a recovery; 0 in a cluster that never needed one. */
  readonly epoch: number;
  /** This disk was rolled back to an older copy (disk-rollback.ts): it takes part in nothing. */
  readonly retired: boolean;
}

/** The contents of a log when it is opened. */
export interface RestoredLog {
  readonly hardState: HardState;
  /** Where the log begins. */
  readonly base: LogBase;
  /** `base.index` if no entry follows it; 0 if there never was one. */
  readonly lastIndex: LogIndex;
  /** From `base.index`, or from 1 if the log was never compacted. */
  readonly termRuns: readonly TermRun[];
  /** The newest entries, contiguous up to `lastIndex`, as many as fit the bytes asked for (all, when few). */
  readonly tail: readonly Entry[];
  /** Survives the compaction of its entry. */
  readonly genesis: Genesis | undefined;
  /** From every configuration entry after `base`, in order. */
  readonly configurations: readonly Configuration[];
  /**
   * This disk lost entries that it may have acknowledged, and the log is an intact prefix. Set until
   * `mended`.
   */
  readonly impaired: boolean;
}

/**
 * The durable log. One `persist` is in flight at a time. Each is atomic across a crash, except that a
 * snapshot may be installed without the entries that follow it in the same operation. Throws
 * `DIRECTORY_LOCKED`, `FORMAT_TOO_NEW`, `LOG_CORRUPT` or `DISK_FAILED` when it is opened or used.
 */
export interface LogStore {
  readonly identity: StoreIdentity;
  readonly restored: RestoredLog;
  /** Entries up to here are compacted. */
  readonly base: LogIndex;
  /** Resolves when the operation is durable. Never called while another is pending. */
  persist(operation: PersistOperation): Promise<void>;
  /**
   * Removes entries up to `upTo`, or fewer; {@link base} is then the last one removed. Their effects must be
   * durable in the state (R9). Never called while another compaction is pending; a `persist` may be.
   */
  compact(upTo: LogIndex): Promise<void>;
  /**
   * Durable entries in `[from, to)`, at least one, up to about `bytesMax` bytes. None only if they are
   * compacted, possibly during the read.
   */
  read(range: {
    readonly from: LogIndex;
    readonly to: LogIndex;
    readonly bytesMax: number;
  }): Promise<readonly Entry[]>;
  /** Durably records which cluster this store belongs to; refuses (`WRONG_CLUSTER`) to change it once past genesis. */
  joinCluster(clusterId: ClusterId): Promise<void>;
  /**
   * Durably raises the epoch in {@link identity}; it never decreases. A higher epoch also clears `retired`.
   */
  raiseEpoch(epoch: number): Promise<void>;
  /**
   * Durably marks this disk as retired. A `persist` may be pending, for a long time if it waits for space.
   */
  retire(): Promise<void>;
  /**
   * Calls `listener` at each change, and immediately unless there is free space now. Replaces the previous listener. With
   * undefined, writes that wait for space fail (`DISK_FAILED`).
   */
  onSpace(listener: ((space: Space) => void) | undefined): void;
  stats(): LogStats;
  close(): Promise<void>;
}

/** `full`: writes still succeed, if necessary with the reserve. `exhausted`: a write waits for space. */
export type Space = 'free' | 'full' | 'exhausted';

export interface LogStats {
  /** Total size of the segments on disk. */
  readonly bytes: number;
  readonly segments: number;
  /** Bytes written since the start, into all files of the log. */
  readonly bytesWritten: number;
  /** Syncs since the start, of all files of the log and of their directories. */
  readonly syncs: number;
  /** Of the last 1,000 writes of entries or hard state, the 99th percentile, in milliseconds; undefined before the first. */
  readonly syncP99Ms: number | undefined;
  /** Free bytes on the disk at the last check; undefined while nothing checks it. */
  readonly free: number | undefined;
}

// ── State ────────────────────────────────────────────────────────────────────────────────────────────────

/** The last entry that a state has applied. The store computes `hash` itself. */
export type FlushPoint = Omit<Snapshot, 'hash'>;

/** One write-behind flush: every row changed since the last one, and the resulting position and hash. */
export interface StateFlush {
  readonly snapshot: FlushPoint;
  /** `undefined`: the row was deleted. */
  readonly rows: ReadonlyMap<RowKey, Row | undefined>;
}

export interface LoadedState {
  /** As of the last flush; undefined for an empty state. */
  readonly snapshot: Snapshot | undefined;
  readonly rows: ReadonlyMap<RowKey, Row>;
  /** The stored state was damaged and was moved aside, so that the state is empty now. */
  readonly discarded: boolean;
  /** It was installed from a snapshot and not flushed since: the log may still have to be reset. */
  readonly installed: boolean;
}

/** The tables on disk: for restarts, and for peers that need a whole state. Reads are served from memory. */
export interface StateStore extends SnapshotStore {
  /** What a restart would load now: the last completed flush, or a state loaded or installed after it. */
  readonly snapshot: Snapshot | undefined;
  /** Everything as it was found on disk; the same until the first flush. */
  load(): Promise<LoadedState>;
  /**
   * One atomic, synced batch; its index never decreases. Never called while another is pending. After
   * `DISK_FULL` it may be retried with its rows and newer ones; any other rejection is final.
   */
  flush(flush: StateFlush): Promise<void>;
  close(): Promise<void>;
}

/** Commands as bytes in the log. The same command gives the same bytes on every peer and in every run. */
export interface CommandCodec {
  encode(command: Command): Uint8Array;
  /** Throws on bytes that are not a command of a known version: the peer must stop applying, never skip. */
  decode(data: Uint8Array): Command;
}

// ── Transport ────────────────────────────────────────────────────────────────────────────────────────────

/** The handshake of a peer link: each side sends its own first. */
export interface PeerIdentity {
  readonly peerId: PeerId;
  readonly storeId: StoreId;
  readonly incarnation: number;
  /** As in {@link StoreIdentity}. */
  readonly runs: readonly string[];
  /** The cluster's name and founders as its file lists them (sorted `peerId=raft`), to tell two set-ups apart. */
  readonly clusterName: string;
  readonly founders: readonly string[];
  /** The addresses at which this peer wants to be known. */
  readonly api: string;
  readonly raft: string;
  /** Present once its log has one. */
  readonly genesis: Genesis | undefined;
  /** True once it has voted or acknowledged under that genesis, and so will never replace it. */
  readonly settled: boolean;
  /** Raised by a recovery; 0 in a cluster that never needed one. */
  readonly epoch: number;
  readonly version: string;
  /** The highest level that its build supports (src/model/level.ts). */
  readonly level: number;
}

/** Messages between peers: those of Raft, and requests to the leader with their responses. */
export type PeerMessage =
  | { readonly kind: 'raft'; readonly message: Message }
  /** A command for the leader of `term`. Any other peer refuses it. */
  | { readonly kind: 'forward'; readonly requestId: number; readonly term: Term; readonly data: Uint8Array }
  | { readonly kind: 'forwardAnswer'; readonly requestId: number; readonly answer: ForwardReply }
  /** A request that only the leader of `term` can carry out. Any other peer refuses it. */
  | {
      readonly kind: 'call';
      readonly requestId: number;
      readonly term: Term;
      readonly request: LeaderRequest;
    }
  | { readonly kind: 'callAnswer'; readonly requestId: number; readonly answer: CallReply }
  | SnapshotSenderMessage
  | SnapshotReceiverMessage
  /**
   * The hash of the sender's state at `index`: a multiple of `limits.stateHashEvery`, or any index while
   * states differ or are compared again.
   */
  | { readonly kind: 'stateHash'; readonly index: LogIndex; readonly hash: string }
  /** All alarms that the sender raised, about itself and others. Sent whenever they change. */
  | { readonly kind: 'alarms'; readonly alarms: readonly Alarm[] }
  | PeerStatsMessage;

/** The sender's own stats; `asks` requests those of the receiver. Its kind and field keep the names that released builds send. */
export interface PeerStatsMessage {
  readonly kind: 'figures';
  readonly figures: PeerStats;
  readonly asks: boolean;
  /** The sender's time. */
  readonly wallMs: number;
}

/** A problem that needs an operator, or that a peer eventually recovers from by itself. */
export interface Alarm {
  /** The peer concerned. */
  readonly peer: PeerId;
  /**
   * - `corruption`: its disk lost entries; it neither votes nor counts until it is repaired.
   * - `disk-full`: it accepts new entries only if the quorum needs it to free space.
   * - `state-differs`: its state differs from the others', and it does not serve.
   * - `disk-stalled`: a write to its log takes too long.
   * - `outdated`: its build cannot read a log entry.
   * - `archives`: it lacks service files.
   */
  readonly kind: 'corruption' | 'disk-full' | 'state-differs' | 'disk-stalled' | 'outdated' | 'archives';
  /** What happened, and what to do. */
  readonly message: string;
  /** Wall clock of the peer that raised it, in milliseconds since 1970. */
  readonly sinceMs: number;
}

/** How a call to the leader ended. */
export type CallReply =
  | { readonly kind: 'done'; readonly value: unknown }
  /** Without effect; the reason is returned to the caller. */
  | { readonly kind: 'failed'; readonly code: ErrorCode; readonly message: string }
  /** Without effect: another peer may do it. */
  | { readonly kind: 'refused' }
  | { readonly kind: 'unknown' };

export type ForwardReply =
  /** Applied by the leader at `index`, with the result encoded as msgpack. */
  | { readonly kind: 'applied'; readonly index: LogIndex; readonly result: unknown }
  /** Never appended anywhere, or overtaken by another term's committed entry: certainly not applied. */
  | { readonly kind: 'refused'; readonly reason: WriteRefusal }
  | { readonly kind: 'unknown' };

/** Why a write was certainly not applied. `OVERTAKEN`: by another term's entry; `UNKNOWN_COMMAND`: the leader is older. */
export type WriteRefusal = 'NOT_LEADER' | 'BUSY' | 'OVERTAKEN' | 'UNKNOWN_COMMAND';

/** One process of a peer, from its start to its end. */
export interface PeerRun {
  readonly peerId: PeerId;
  readonly storeId: StoreId;
  readonly incarnation: number;
}

interface TransportEvents {
  /** All connections to a peer are established, and both sides accepted the handshake. */
  onUp(identity: PeerIdentity): void;
  onDown(peer: PeerRun): void;
  /** The process behind a link is dead: its port is closed, or a later run connected. Called before `onUp` of that run. */
  onLost(peer: PeerRun): void;
  onMessage(from: StoreId, message: PeerMessage): void;
  /** A peer was refused, or refused this one. Called once per peer and reason, until the peer is accepted. */
  onRefused(peerId: PeerId | undefined, reason: string, identity?: PeerIdentity): void;
}

/** Where a peer is reached; one that is named several times is tried at each address in turn. */
export interface PeerAddress {
  readonly peerId: PeerId;
  /** `host:port`. */
  readonly raft: string;
  /** It may not know this peer: it is dialled even if by the order of the ids it should dial. Default false. */
  readonly isNew?: boolean;
}

export interface Transport {
  /** Starts listening and dialling. `self` is called at each handshake, so it is never stale. */
  start(options: {
    readonly self: () => PeerIdentity;
    readonly peers: readonly PeerAddress[];
    /** Whether an unlisted peer is admitted. Default: none is. */
    readonly isWelcome?: (identity: PeerIdentity) => boolean;
    /** A reason to refuse this peer, or undefined. */
    readonly refuse: (identity: PeerIdentity) => string | undefined;
    readonly events: TransportEvents;
  }): Promise<void>;
  /** Replaces the list of peers. Links to others are not closed, but are not dialled again. */
  setPeers(peers: readonly PeerAddress[]): void;
  /** Queued, or dropped and false: no link, or its queue is full. Raft messages are resent by Raft. */
  send(to: StoreId, message: PeerMessage): boolean;
  /** Closes every connection, so that both sides repeat their handshakes with current values. */
  reconnect(): void;
  stop(): Promise<void>;
}
