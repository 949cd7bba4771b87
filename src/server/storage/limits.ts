// Bounds of storage, each named with its unit.

import { assert } from '../../lib/assert.ts';
import { KiB, MiB } from '../../lib/limits.ts';

export const storageLimits = {
  /** Runs of which a disk keeps the ids; a copy that was started more often since, unheard, can pass for the disk itself. */
  diskRunsMax: 8,
  /** Stores whose last run is remembered; the store that connected longest ago is forgotten first. */
  seenRunsMax: 256,
  /** Bytes free on the disk of a log below which it takes no entries: what is left takes terms, votes and compaction. */
  diskFullBytes: 64 * MiB,
  /** Bytes free from which on it takes entries again. */
  diskRoomBytes: 96 * MiB,
  /** Between two looks whether the file that the log is written to is still in its place, in milliseconds; at a write. */
  logInPlaceMs: 1_000,
  /** One part of a state on its way to another peer is closed by the row with which it gets this large. */
  snapshotChunkBytes: 256 * KiB,
  /** Processes in a row that may end while they read a state, before it is tried whether it is the state that ends them. */
  stateReadsMax: 3,
} as const;

assert(storageLimits.diskFullBytes < storageLimits.diskRoomBytes, 'a disk that gets room does not flap');
