// The contract of a replica step: one thing that a feature does before a replica starts, and undoes afterwards.
// steps.ts lists the steps in order, and launcher.ts runs them.

import type { ReplicaReason } from '../../src/model/services/replica.ts';
import type { Replica } from '../../src/protocol/agent/agent-directory.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';

export interface Failure {
  readonly kind: 'failed';
  readonly reason: ReplicaReason;
  readonly message: string;
}

/** One attempt to start a replica, shared by its steps. */
export interface Launch {
  /** A snapshot that the process is started from. Only steps that wait for the leader or for its rows, and `refreshUrls`, renew it. */
  replica: Replica;
  /** The ports of the previous start, until the ports step has reserved those of this one. */
  ports: Readonly<Record<string, number>>;
  /** The assignment with the leader's latest changes. */
  readonly latest: () => Assigned;
  /** False once the replica should stop, or the agent closes. A slow step polls it and returns early. */
  readonly isWanted: () => boolean;
  /** Shows "it waits for `what`" in the replica's status while `work` is pending. */
  readonly waitFor: <Result>(what: string, work: Promise<Result>) => Promise<Result>;
  /** Reports that the awaited work has advanced, which defers the rollout's deadline. `what` replaces that of `waitFor`. */
  readonly onProgress: (what?: string) => void;
  /** Resolves when the leader does not hold the replica, or it is not wanted. */
  readonly untilReleased: () => Promise<void>;
  /** Updates and returns the URLs of the services that the replica depends on. */
  readonly refreshUrls: () => readonly string[];
}

/**
 * `startFailed`: a start failed or was aborted; a retry may follow. `ended`: the replica has ended and no restart is scheduled.
 * `removed`: it has also left this node's assignments.
 */
export type TeardownCause = 'startFailed' | 'ended' | 'removed';

export interface ReplicaStep {
  /** For the log. */
  readonly name: string;
  /** Runs before every start, restarts included. An exception fails the start with SPAWN_FAILED. */
  run?(launch: Launch): Promise<Failure | void> | Failure | void;
  /** The start has succeeded. Must not throw. */
  onStarted?(assigned: Assigned): void;
  /**
   * Must be idempotent, must not rely on `run` having been called in this process (the replica may be adopted), and must never
   * delete users' data.
   */
  teardown?(assigned: Assigned, cause: TeardownCause): void;
}

export const failure = (reason: ReplicaReason, message: string): Failure => ({
  kind: 'failed',
  reason,
  message,
});

/** Undefined if there is no problem. */
export const failureIf = (reason: ReplicaReason, problem: string | undefined): Failure | undefined =>
  problem === undefined ? undefined : failure(reason, problem);
