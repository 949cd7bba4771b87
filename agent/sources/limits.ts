// Bounds of the files of services (`source`) on a node, each named with its unit.

import { MiB } from '../../src/lib/limits.ts';

export const sourceLimits = {
  /** Files and folders of one archive that an agent unpacks. */
  entriesMax: 500_000,
  /** Versions that are fetched, unpacked or built at the same time; others wait. */
  preparedMax: 4,
  /** For one build, in milliseconds. */
  buildMs: 1_800_000,
  /** Versions that no replica of the node uses; the one that was used longest ago goes first. */
  keptMax: 20,
  /** All of them together. */
  keptBytesMax: 2 * 1024 * MiB,
  /** Between two looks for versions to remove, in milliseconds. */
  pruneMs: 600_000,
  /** Left free on the disk for everything else, or a tenth of a smaller disk. */
  reserveBytes: 128 * MiB,
  /** Between two looks how much is free while files are prepared, in milliseconds. */
  roomLookMs: 500,
} as const;
