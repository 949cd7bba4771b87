// The interface of a peer. The API, the dispatcher and controllers use only this and the view.

import type { Configuration } from '../../../raft/types.ts';
import type { CommandBody, CommandResult, Origin } from '../../model/command.ts';
import type { RevisionRow } from '../../model/records.ts';
import type { SignedTakeover } from '../../model/takeover.ts';
import type {
  ClusterView,
  MemberRequest,
  MembersResponse,
  TransferResponse,
} from '../../protocol/api/api.ts';
import type { LeaderStats } from '../../protocol/api/watch.ts';
import type { BackupChunk, BackupHeader } from '../../protocol/backup.ts';
import type { RowChange, View } from '../state/view.ts';

export type { ClusterView, PeerView } from '../../protocol/api/api.ts';
export type { LeaderStats } from '../../protocol/api/watch.ts';

/** A command that was applied. A refusal by the state is a result like any other. */
export interface Applied {
  /** Log index at which it was applied, the first time if it was sent again: the resourceVersion of what it changed. */
  readonly index: number;
  readonly result: CommandResult;
}

/** What a command would do. */
export interface DryRun {
  readonly result: CommandResult;
  readonly changes: readonly RowChange[];
  readonly revisions?: readonly { readonly row: RevisionRow }[];
}

export interface Freshness {
  readonly index: number;
  readonly leader: string | undefined;
  /** Milliseconds since the last contact with a leader; 0 on the leader, undefined if never. */
  readonly lastContactMs: number | undefined;
}

/** A stream of the state. The caller must close it. */
export interface BackupSource {
  readonly header: BackupHeader;
  readonly chunks: AsyncIterable<BackupChunk>;
  close(): Promise<void>;
}

export interface ControlPlane {
  readonly view: View;
  /** The cluster's epoch, raised by each recovery. */
  readonly epoch: number;
  /** The takeover that has ended this peer's part in the cluster. */
  readonly gaveWayTo?: SignedTakeover | undefined;
  /** The latest one in this peer's log. */
  readonly configuration?: Configuration | undefined;

  /**
   * Applies a user's command through the leader within `withinMs` (default `limits.requestMs`), at most once
   * per `origin.operation`. Throws `NO_LEADER`, `NO_QUORUM` or `BUSY` if it certainly was not and will not be
   * applied, `OUTCOME_UNKNOWN` if it may have been. A command without an origin is not audited, and must be
   * idempotent.
   */
  propose(body: CommandBody, origin: Origin | undefined, withinMs?: number): Promise<Applied>;

  /**
   * The result and changes that `propose` would produce, evaluated on this peer's state after a read barrier.
   * Nothing is written. Throws like `readBarrier`.
   */
  dryRun(body: CommandBody, withinMs?: number, role?: Origin['role']): Promise<DryRun>;

  /**
   * Applies a controller's command as the leader of `term`; it is never forwarded. Throws like `propose`, at
   * the latest when this peer steps down.
   */
  proposeAsLeader(term: number, body: CommandBody): Promise<Applied>;

  /**
   * Throws `NO_LEADER` while this peer's state differs from the others'; even stale reads are refused then.
   */
  assertReadable(): void;

  /**
   * Resolves once reading `view` is linearizable: it holds every write acknowledged before the call. Throws
   * `NO_LEADER`, `NO_QUORUM` or `BUSY` within `withinMs` (default: `limits.requestMs`).
   */
  readBarrier(withinMs?: number): Promise<void>;

  /**
   * Changes the membership through the leader; once committed, it is an operation of `origin`. Throws
   * `NOT_FOUND`, `ALREADY_MEMBER`, `REMOVED`, `LAGGING`, `LAST_VOTER`, `QUORUM_AT_RISK`,
   * `CHANGE_IN_PROGRESS`, `CONFLICT`, `NO_LEADER`, `NO_QUORUM` or `BUSY` with nothing changed, or
   * `OUTCOME_UNKNOWN` if it may still be applied.
   */
  changeMembers(request: MemberRequest, origin: Origin): Promise<MembersResponse>;

  /**
   * Transfers leadership to the voter named `to`, or to the most up-to-date one; resolves once another peer
   * leads. Throws `NOT_FOUND`, `LAGGING`, `CHANGE_IN_PROGRESS`, `CONFLICT`, `NO_LEADER` or `NO_QUORUM` with
   * nothing changed, or `OUTCOME_UNKNOWN` if it may still happen. It is then recorded through the new leader
   * as an operation of `origin`; that record may be lost if this peer or the new leader dies immediately.
   */
  transferLeadership(to: string | undefined, origin: Origin): Promise<TransferResponse>;

  /**
   * A point-in-time view of the state on disk, with at least everything applied so far. Throws `NO_LEADER`
   * before this peer has a state, `BUSY` if too many are open.
   */
  openBackup(): Promise<BackupSource>;

  /**
   * The leader's view of the cluster, from the leader. Throws `NO_LEADER`, `NO_QUORUM` or `OUTCOME_UNKNOWN` within
   * `limits.requestMs`.
   */
  stats(): Promise<LeaderStats>;
  /** Registers the source of node usage, which is read when this peer serves stats as the leader. */
  offerNodeStats(read: () => LeaderStats['nodes']): void;

  freshness(): Freshness;
  cluster(): ClusterView;
  /** The reasons why this peer cannot serve yet; empty when it is ready. */
  notReady(): readonly string[];

  /** URL of the leader's API, when one is known and it is not this peer. */
  leaderApi(): string | undefined;
  /** URLs of every peer's API, this one's first. */
  peerApis(): readonly string[];

  /**
   * The term in which this peer may control the cluster (own no-op applied, quorum held), or undefined. Check
   * again after every await.
   */
  controlTerm(): number | undefined;
  /**
   * Calls `listener` immediately and on every change, with the term in which this peer leads and may control,
   * or undefined. A brief lapse of the lease does not interrupt a term. Returns a function that unsubscribes.
   */
  onControlTerm(listener: (term: number | undefined) => void): () => void;
  /**
   * Calls `listener` in order, with the applied index, after each entry that changed objects or queue
   * messages. `changes` has only the objects. Returns a function that unsubscribes.
   */
  onChanges(listener: (index: number, changes: readonly RowChange[]) => void): () => void;
  /**
   * Calls `listener` when a snapshot at `index` has replaced the state in `view`, so that it can
   * resynchronise. Never while this peer may control. Returns a function that unsubscribes.
   */
  onReset(listener: (index: number) => void): () => void;
}
