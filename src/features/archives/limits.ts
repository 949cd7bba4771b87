// Bounds of archives, each named with its unit.

import { assert } from '../../lib/assert.ts';
import { KiB, MiB, limits } from '../../lib/limits.ts';

export const archiveLimits = {
  /** All archives on one peer. */
  archiveStoreBytesMax: 20 * 1024 * MiB,
  /** Bytes free on the disk of a peer that archives leave: far more than the log needs. */
  archiveFreeBytesMin: 512 * MiB,
  /** Written of an archive before it is synced, at least and at most: as much as the disk takes in a moment. */
  archiveWriteBytesMin: 512 * KiB,
  archiveWriteBytesMax: 4 * MiB,
  /** Read of an archive at once. */
  archiveReadBytes: 256 * KiB,
  /** Archives that arrive on one peer at once, and requests that wait to go on with one of them; the next is refused with BUSY. */
  archiveUploadsMax: 16,
  /** Archives that one peer sends at once; the next is refused with BUSY. */
  archiveReadsMax: 64,
  /** Bytes of archives that one peer sends in a second, to all together: the rest of its network is for the cluster. */
  archiveBytesPerSecond: 64 * MiB,
  /** Archives that a peer copies from others at once. */
  archiveFetchesMax: 2,
  /** Archives that wait for that; the next is refused with BUSY. */
  archivesWaitingMax: 10_000,
  /** After its last use, an archive that nothing names is removed, in milliseconds. */
  archiveUnusedMs: 3_600_000,
  /** The same where room is needed, in milliseconds: long enough for an apply to follow its upload. */
  archiveGraceMs: 600_000,
  /** Between two looks of a peer whether it has all archives, in milliseconds. */
  archiveLookMs: 1_000,
  /** Between two tries of a peer to copy an archive, in milliseconds. */
  archiveRetryMs: 5_000,
  /** A peer that lacks archives for so long raises an alarm, in milliseconds. */
  archiveAlarmMs: 30_000,
  /** Between two looks of a peer whether the file of an archive is still what it was, in milliseconds. */
  archiveVerifyMs: 86_400_000,
  /** Read for that in a second. */
  archiveVerifyBytesPerSecond: 16 * MiB,
} as const;

assert(limits.archiveBytesMax < archiveLimits.archiveStoreBytesMax, 'a peer has room for several archives');
assert(limits.archiveIdleMs < archiveLimits.archiveGraceMs, 'no upload is removed while it goes on');
