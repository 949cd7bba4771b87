// The limits of federation.

import { assert } from '../../lib/assert.ts';
import { KiB, MiB } from '../../lib/limits.ts';

export const federationLimits = {
  membersMax: 32,
  /** Addresses at which a member dials its hub. */
  addressesMax: 7,
  invitationMs: 3_600_000,
  tokenCharsMax: 4 * KiB,
  /** Time for one address of the hub to respond. */
  dialMs: 4_000,
  /** The pause after all addresses have failed doubles from the first value to the second. */
  redialMs: 250,
  redialMsMax: 8_000,
  /** Both ends ping at this interval, which also keeps NAT mappings alive. */
  pingMs: 2_000,
  /** A link is closed after this many intervals without any data. */
  silentPingsMax: 4,
  /** A member without a link for this long is away. Shorter gaps, such as elections, are not recorded. */
  awayMs: 15_000,
  /** Requests in flight on one link, including watches, logs and tunnels. */
  streamsMax: 256,
  /** Unread data of one stream. */
  streamWindowBytes: 256 * KiB,
  /** Data in flight on one link. Unread data of a stream does not count. */
  linkWindowBytes: 1 * MiB,
  /** Unsent data of all streams, above which a link refuses new ones. */
  linkMemoryMiBMax: 256,
  /** A message of the other cluster that a peer parses. */
  messageBytesMax: 64 * KiB,
  errorCharsMax: 300,
  /** How often a follower checks that it still relays to the leader. */
  leaderCheckMs: 500,
} as const;

assert(
  federationLimits.pingMs * (federationLimits.silentPingsMax + 1) + federationLimits.dialMs <
    federationLimits.awayMs,
  'a member replaces a silent link before it is away',
);
