// The limits of fetching, serving and removing named files.

import { defaultPorts } from '../../src/model/network/default-ports.ts';

export const fileLimits = {
  /** Above the ports of copiers. */
  firstPort: defaultPorts.files,
  bufferBytes: 1024 ** 2,
  redirectsMax: 10,
  /** A connection that carries nothing for so long has failed. */
  idleMs: 30_000,
  /** Attempts in a row without a new byte, before a source is given up. */
  attemptsMax: 4,
  /** Interval for polling a transfer. */
  pollMs: 200,
  /** Interval between updates of a replica's progress. Each is a write of the cluster. */
  progressMs: 3_000,
  /** Timeout for the leader's response. */
  planMs: 5_000,
  /** An origin with the wrong content is not used again for so long, except by a new revision. */
  mismatchMs: 6 * 3_600_000,
  /** An upload is not removed for so long, because its manifest is applied after it. */
  uploadKeptMs: 3_600_000,
  /** Unused files are removed while less than this share of the disk is free. */
  freeShare: 0.1,
} as const;

export interface FileTiming {
  /** Delay before the next attempt of a transfer. */
  readonly retryMs: number;
  /** Interval between checks of the free space, while the node has files. */
  readonly sweepMs: number;
}
