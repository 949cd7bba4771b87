// Bounds of the files of services (`source`) on a node, each named with its unit.

import { MiB } from '../../src/lib/limits.ts';

export const sourceLimits = {
  /** Files and directories in one archive. */
  entriesMax: 500_000,
  /** Files and directories of one version, with those that its build and its processes have added. */
  listedMax: 1_000_000,
  /** Least interval between searches for the first data that a process writes, and the share of the time that they may take. */
  writtenPollMs: 2_000,
  writtenPollShare: 0.002,
  /** How long a replica waits for other services that write to the same files. */
  sharersWaitMs: 30_000,
  /** Versions that are fetched, unpacked or built at the same time; others wait. */
  preparedMax: 4,
  /** Timeout of one build. */
  buildMs: 1_800_000,
  /** Unused versions that are kept. The least recently used is removed first. */
  keptMax: 20,
  /** Total size of the unused versions. */
  keptBytesMax: 2 * 1024 * MiB,
  /** Interval between checks for versions to remove. */
  pruneMs: 600_000,
  /** Left free on the disk for everything else, or a tenth of a smaller disk. */
  reserveBytes: 128 * MiB,
  /** Interval between checks of the free space while files are prepared. */
  freeSpacePollMs: 500,
} as const;
