// Bounds of a peer, each named with its unit.

import { assert } from '../../lib/assert.ts';
import { MiB, limits, eventLimits } from '../../lib/limits.ts';

export const peerLimits = {
  /** Commands that wait for their commit on one peer; the next is refused with BUSY. */
  proposalsMax: 4_096,
  /** Pending membership changes on one leader; the next is refused with BUSY. */
  memberChangesMax: 16,
  /** Pending calls to the leader on one follower; the next is refused. */
  callsMax: 64,
  /** Linearizable reads that wait for their confirmation on one peer; the next is refused with BUSY. */
  readsMax: 8_192,
  /** Inputs that wait for the Raft driver; a message beyond it is dropped (Raft resends). */
  inputsMax: 16_384,
  /** Entries applied before yielding to the event loop: a long backlog must not delay heartbeats. */
  applyTurnEntries: 512,
  /** Time spent applying before yielding, in milliseconds; the last batch may exceed it. */
  applyTurnMs: 20,
  /** After this long without traffic but heartbeats, the core ticks only with them, in milliseconds. */
  restAfterMs: 1_000,
  /** A pause of the process that is logged, in milliseconds: half of the shortest election timeout. */
  stallMs: 250,
  /** A log write that takes this long makes a leader transfer leadership, in milliseconds. */
  diskStallMs: 1_000,
  /** A log write that takes this long stops the peer, in milliseconds: it may never finish. */
  diskGiveUpMs: 5_000,
  /** A snapshot installation that takes this long stops the peer, in milliseconds. It reads all rows. */
  installGiveUpMs: 600_000,
  /** How long a leader that stops waits for another peer to take over, in milliseconds. */
  handOverMs: 1_000,
  /** Polling interval during that wait, in milliseconds. */
  handOverLookMs: 10,
  /** How long a former leader that stops still refuses forwarded requests, in milliseconds. */
  handOverLingerMs: 100,
  /** Unacknowledged chunks in flight per snapshot transfer. */
  snapshotWindowChunks: 8,
  /** Snapshots that a peer sends at once; a further one waits for its turn. */
  snapshotSendsMax: 2,
  /** Total rate of outgoing snapshots, in bytes per second, to leave time for writes. */
  snapshotBytesPerSecond: 16 * MiB,
  /** Retry interval for alarms on a link whose queue is full, in milliseconds. */
  alarmRetryMs: 500,
  /** Minimum interval between configuration changes that only update addresses, in milliseconds. */
  readdressPauseMs: 5_000,
  /** Limit on the size of the newest entries that compaction keeps. */
  logKeepBytes: 16 * MiB,
  /** A larger log retains nothing for slow followers: they get a snapshot. */
  logRetainBytesMax: 512 * MiB,
  /** No entries are retained for a follower that has been silent for longer, in milliseconds. */
  logRetainHeardMs: 60_000,
  /**
   * Log bytes since the start of the last flush that trigger the next one. Bounds the replay after a restart.
   */
  flushBytesMax: 8 * MiB,
  /** Rows changed but not flushed; past it, new commands are refused with BUSY. */
  unflushedRowsMax: 200_000,
  /** Bytes of commands applied but not flushed; past it, new commands are refused with BUSY. */
  unflushedBytesMax: 64 * MiB,
  /** How long one flush may take before new commands are refused with BUSY, in milliseconds. */
  unflushedMs: 10_000,
  /** How long controllers may write to full disks after a command that frees space, in milliseconds. */
  freeingMs: 120_000,
  /** State hashes kept per peer. */
  stateHashesKept: 64,
} as const;

assert(peerLimits.flushBytesMax * 4 <= peerLimits.unflushedBytesMax, 'several flushes may wait');
assert(
  limits.flushRetryMs * 4 < peerLimits.unflushedMs,
  'a flush is tried again before commands are refused',
);
assert(limits.applyPortionEntries < peerLimits.applyTurnEntries, 'a turn has portions');
assert(limits.tickMs * 10 < peerLimits.stallMs, 'a stall is longer than late ticks');
assert(limits.tickMs * 10 < peerLimits.diskStallMs, 'ticks tell how long a write takes');
assert(peerLimits.diskGiveUpMs < peerLimits.installGiveUpMs, 'a whole state takes longer than a write');
assert(peerLimits.diskStallMs * 2 < peerLimits.diskGiveUpMs, 'a leader hands over before its peer ends');
assert(peerLimits.handOverMs + peerLimits.diskGiveUpMs < limits.stopMs, 'a slow disk makes no stop a kill');
assert(peerLimits.handOverLookMs < peerLimits.handOverMs, 'a handover is polled before it times out');
assert(
  eventLimits.waitingProposalsMax < peerLimits.proposalsMax,
  'events give way before writes are refused',
);
assert(
  eventLimits.unflushedRowsMax < peerLimits.unflushedRowsMax,
  'events give way before writes are refused',
);
