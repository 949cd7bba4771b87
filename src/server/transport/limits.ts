// Bounds of the connections between peers, each named with its unit.

import { assert } from '../../lib/assert.ts';
import { KiB, MiB, limits } from '../../lib/limits.ts';

export const transportLimits = {
  /** One frame on a peer link, header excluded. */
  frameBytesMax: 8 * MiB,
  /** Bytes queued to one peer on its data connection; a message beyond it is dropped. */
  dataQueueBytesMax: 32 * MiB,
  /** Bytes queued to one peer on its control connection; a message beyond it is dropped. */
  controlQueueBytesMax: 8 * MiB,
  /** Bytes queued to one peer on its connection for snapshots; a message beyond it is dropped, and ends the transfer. */
  snapshotQueueBytesMax: 32 * MiB,
  /**
   * Time from the start of a TCP connection until it forms a link with the others of its attempt, in
   * milliseconds.
   */
  dialMs: 2_000,
  /** Upper bound of the first backoff, in milliseconds; doubled with each failure. */
  dialBackoffBaseMs: 50,
  /** How long a peer waits for another that should dial it, before it dials itself, in milliseconds. */
  patientDialMs: 2_000,
  /** Hinted addresses kept per peer in addition to the known ones, newest first. */
  hintsMax: 2,
  /** Between two such hints for one peer, in milliseconds; others are ignored. */
  hintPauseMs: 1_000,
  /** Upper bound of any backoff, in milliseconds. */
  dialBackoffMaxMs: 1_000,
  /** A link that was up for this long resets the backoff, in milliseconds. */
  linkStableMs: 5_000,
  /** Attempts to find out whether a peer that closed its connections is dead. */
  probesMax: 4,
  /** Pause between two such attempts, in milliseconds. */
  probePauseMs: 10,
  /** Timeout of one such attempt, in milliseconds. */
  probeMs: 500,
  /** Between two pings on each connection of a link, in milliseconds. */
  linkPingMs: 1_000,
  /** Between two checks that the keys of linked peers are still those of members, in milliseconds. */
  keyReviewMs: 1_000,
  /** Consecutive pings sent without receiving a byte, after which a link is closed. */
  linkSilentPingsMax: 5,
  /** The same for one connection, while the others of its link are alive and offer detours. */
  detourSilentPingsMax: 15,
  /** Consecutive control messages without a response, after which a link may be stalled. */
  detourUnansweredMax: 3,
  /** How long a link watches for further stalls after one, in milliseconds. */
  detourAlertMs: 10_000,
  /** Between two receipts for the messages of a link during that time, in milliseconds. */
  detourTickMs: 50,
  /** Such ticks without a new receipt, after which messages take a detour. */
  detourAfterTicks: 3,
  /** Bytes of one connection that are on a detour at once; a larger message takes none. */
  detourBytesMax: 8 * KiB,
  /** Bytes of one connection that are kept for a detour; older messages take none. */
  detourKeptBytesMax: 128 * KiB,
  /** Connections that others opened to one peer; the next is dropped. */
  linkConnectionsMax: 128,
  /** Peers in one handshake: founders of a file or members of a genesis record. */
  linkMembersMax: 64,
  /** Reasons remembered for one such peer. */
  refusalReasonsMax: 8,
} as const;

assert(
  limits.commandBytesMax * 2 <= transportLimits.frameBytesMax,
  'a frame holds the largest command with room',
);
assert(
  transportLimits.frameBytesMax <= transportLimits.controlQueueBytesMax,
  'a queue holds the largest frame',
);
assert(transportLimits.dialBackoffBaseMs <= transportLimits.dialBackoffMaxMs, 'back-off grows');
