// Bounds of a peer, each named with its unit.

import { assert } from '../../lib/assert.ts';
import { MiB, limits, eventLimits } from '../../lib/limits.ts';

export const peerLimits = {
  /** Commands that wait for their commit on one peer; the next is refused with BUSY. */
  proposalsMax: 4_096,
  /** Changes of members that wait for their end on one leader; the next is refused with BUSY. */
  memberChangesMax: 16,
  /** Calls to the leader that wait for its answer on one follower; the next is refused. */
  callsMax: 64,
  /** Linearizable reads that wait for their confirmation on one peer; the next is refused with BUSY. */
  readsMax: 8_192,
  /** Inputs that wait for the Raft driver; a message beyond it is dropped (Raft resends). */
  inputsMax: 16_384,
  /** Entries that are applied before everything else has its turn: a long backlog must not keep heartbeats waiting. */
  applyTurnEntries: 512,
  /** How long entries are applied before that, in milliseconds, and up to a portion more. */
  applyTurnMs: 20,
  /** With nothing but heartbeats for so long, the core ticks only with them, in milliseconds. */
  restAfterMs: 1_000,
  /** A process that stands still for this long says so, in milliseconds: half of the shortest election time-out. */
  stallMs: 250,
  /** A write to the log that takes this long makes a leader hand over, in milliseconds. */
  diskStallMs: 1_000,
  /** A write to the log that takes this long ends the peer, in milliseconds: it may never end. */
  diskGiveUpMs: 5_000,
  /** A switch to a received state that takes this long ends the peer, in milliseconds: all rows are read meanwhile. */
  installGiveUpMs: 600_000,
  /** How long a leader that stops waits for another peer to take over, in milliseconds. */
  handOverMs: 1_000,
  /** Between two checks for that, in milliseconds. */
  handOverLookMs: 10,
  /** How long a former leader that stops still refuses forwarded requests, in milliseconds. */
  handOverLingerMs: 100,
  /** Chunks of one snapshot on their way to one peer, sent and not yet taken. */
  snapshotWindowChunks: 8,
  /** Snapshots that a peer sends at once; a further one waits for its turn. */
  snapshotSendsMax: 2,
  /** Bytes of snapshots that a peer sends in a second, to all together: the rest of its time is for writes. */
  snapshotBytesPerSecond: 16 * MiB,
  /** Between two tries to send alarms over a link whose queue is full, in milliseconds. */
  alarmRetryMs: 500,
  /** Between two changes of the configuration that only bring addresses up to date, in milliseconds. */
  readdressPauseMs: 5_000,
  /** At most as many of them as stand in this many bytes. */
  logKeepBytes: 16 * MiB,
  /** A log of more bytes keeps nothing for followers that are too slow: they get a snapshot. */
  logRetainBytesMax: 512 * MiB,
  /** A follower that was silent for longer than this has nothing kept for it, in milliseconds. */
  logRetainHeardMs: 60_000,
  /** Log bytes appended since the last state flush began that make the next one due: what a restart may have to apply again. */
  flushBytesMax: 8 * MiB,
  /** Rows changed but not flushed; past it, new commands are refused with BUSY. */
  unflushedRowsMax: 200_000,
  /** Bytes of commands applied but not flushed; past it, new commands are refused with BUSY. */
  unflushedBytesMax: 64 * MiB,
  /** How long one flush may take before new commands are refused with BUSY, in milliseconds. */
  unflushedMs: 10_000,
  /** Hashes of its state that are remembered of each peer. */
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
assert(peerLimits.handOverLookMs < peerLimits.handOverMs, 'whoever waits looks');
assert(
  eventLimits.waitingProposalsMax < peerLimits.proposalsMax,
  'events give way before writes are refused',
);
assert(
  eventLimits.unflushedRowsMax < peerLimits.unflushedRowsMax,
  'events give way before writes are refused',
);
