// Timeouts and limits of the consensus core, and the relations between them that safety depends on.

import { assert } from '../src/lib/assert.ts';

export interface RaftConfig {
  /** Longest interval between two ticks of a driver that is not blocked, in milliseconds. Default 20. */
  readonly tickMs: number;
  /**
   * `low`: the peer campaigns one timeout range and a heartbeat later than the others, so it leads only when
   * none of them can. Default `normal`.
   */
  readonly priority: 'normal' | 'low';
  /** Heartbeat interval, in milliseconds. Default 100. */
  readonly heartbeatMs: number;
  /** The election timeout is drawn from `[min, max)` milliseconds each time. Default 500. */
  readonly electionMinMs: number;
  /** Default 1,000. */
  readonly electionMaxMs: number;
  /** Once the leader's process is known to be dead, an election starts after `[min, max)` milliseconds. Default 10. */
  readonly failoverMinMs: number;
  /** Default 50. */
  readonly failoverMaxMs: number;
  /** Entry bytes per append message and per apply batch. Default 1 MiB; a larger entry goes alone. */
  readonly appendBytesMax: number;
  /** Append messages in flight to one follower. Default 64; 1, 2 and 4 gave the same throughput. */
  readonly inflightMessagesMax: number;
  /** Entry bytes in flight to one follower. Default 8 MiB. */
  readonly inflightBytesMax: number;
  /**
   * Per tick and follower: how many commit notices are sent, entries applied, and appends that no commit
   * needs sent without delay. The rest wait until the next tick at most. Default 2.
   */
  readonly promptCommitsMax: number;
  /** Uncommitted or unapplied entries on a leader; further proposals are rejected. Default 8,192. */
  readonly uncommittedMax: number;
  /** Bytes of uncommitted or unapplied entries on a leader. Default 32 MiB. */
  readonly uncommittedBytesMax: number;
  /** Committed entries handed out and not yet reported applied. Default 4,096. */
  readonly applyingMax: number;
  /** Reads that wait for a heartbeat round. Default 8,192. */
  readonly readsMax: number;
  /** Bytes of recent entries cached in memory; older ones are read from disk. Default 16 MiB. */
  readonly cacheBytesMax: number;
}

const MiB = 1024 * 1024;

export const raftDefaults: RaftConfig = {
  tickMs: 20,
  priority: 'normal',
  heartbeatMs: 100,
  electionMinMs: 500,
  electionMaxMs: 1_000,
  failoverMinMs: 10,
  failoverMaxMs: 50,
  appendBytesMax: 1 * MiB,
  inflightMessagesMax: 64,
  inflightBytesMax: 8 * MiB,
  promptCommitsMax: 2,
  uncommittedMax: 8_192,
  uncommittedBytesMax: 32 * MiB,
  applyingMax: 4_096,
  readsMax: 8_192,
  cacheBytesMax: 16 * MiB,
};

/** Crashes on a configuration under which elections would be unsafe or might never finish. */
export function assertRaftConfig(config: RaftConfig): void {
  assert(config.heartbeatMs > 0, 'heartbeats are sent');
  assert(config.heartbeatMs * 3 <= config.electionMinMs, 'two heartbeats may be lost without an election');
  assert(config.tickMs > 0 && config.tickMs <= config.heartbeatMs, 'a tick that is in time is not late');
  const electionRangeMs = config.electionMaxMs - config.electionMinMs;
  assert(
    electionRangeMs >= config.tickMs,
    'two time-outs may end in different ticks: else candidates meet for ever',
  );
  assert(config.failoverMinMs < config.failoverMaxMs, 'after a death time-outs are drawn from a range, too');
  assert(config.failoverMaxMs <= config.electionMinMs, 'a death is answered sooner than silence');
  assert(config.appendBytesMax <= config.inflightBytesMax, 'a window holds a message');
  assert(config.inflightMessagesMax > 0, 'a window holds a message');
  assert(config.uncommittedMax > 0 && config.uncommittedBytesMax > 0, 'a leader may hold a proposal');
  assert(config.promptCommitsMax > 0, 'a commit is told by the next tick');
  assert(config.applyingMax > 0 && config.readsMax > 0, 'queues hold at least one');
}
