// Bounds of storage, each named with its unit.

import { assert } from '../../lib/assert.ts';
import { KiB, MiB } from '../../lib/limits.ts';

export const storageLimits = {
  /**
   * Run ids that a disk keeps. A copy that was started more often without contact to a peer can pass for the
   * original.
   */
  diskRunsMax: 8,
  /** Stores whose last run is remembered; the store that connected longest ago is forgotten first. */
  seenRunsMax: 256,
  /**
   * Below this much free space the log accepts only the entries that free space; the rest is left for terms, votes and
   * compaction.
   */
  diskFullBytes: 64 * MiB,
  /** Free space at which it accepts entries again. */
  diskRoomBytes: 96 * MiB,
  /** The size of the reserve. A start may need 4 MiB, when LevelDB turns its log into a table. */
  reserveBytes: 32 * MiB,
  /** Pieces of the reserve that writes may release between two polls. ZFS frees them only after some seconds. */
  releasesPerPollMax: 16,
  /** How often a write checks that the log's file is still in place, in milliseconds. */
  logInPlaceMs: 1_000,
  /** A snapshot chunk ends with the row that makes it this large. */
  snapshotChunkBytes: 256 * KiB,
  /** Consecutive processes that may die while reading a state before the crash probe tests it. */
  stateReadsMax: 3,
} as const;

assert(storageLimits.diskFullBytes < storageLimits.diskRoomBytes, 'a disk that gets room does not flap');
