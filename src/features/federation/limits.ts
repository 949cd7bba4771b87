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
  /** The pause between dials doubles each time all addresses have failed. */
  redialMs: 250,
  redialMsMax: 5_000,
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
  frameBytesMax: 16 * KiB,
  /** Each frame uses this much of the window besides its data, which bounds the number of small ones. */
  frameCostBytes: 128,
  /** A link is closed if more than this waits for its socket. */
  unsentBytesMax: 8 * MiB,
  /** A message of the other cluster that a peer parses. */
  messageBytesMax: 64 * KiB,
  errorCharsMax: 300,
  /** How often a follower checks that it still relays to the leader. */
  leaderCheckMs: 500,
} as const;

assert(
  federationLimits.streamsMax * federationLimits.frameBytesMax < federationLimits.unsentBytesMax,
  'every stream may have a frame waiting',
);
assert(
  federationLimits.pingMs * (federationLimits.silentPingsMax + 1) + federationLimits.dialMs <
    federationLimits.awayMs,
  'a member replaces a silent link before it is away',
);
