// Bounds of Dockerfile builds on a node, each named with its unit.

import { KiB, MiB } from '../../src/lib/limits.ts';

export const buildLimits = {
  /** Timeout of one build, from its download to its upload. */
  buildMs: 3_600_000,
  /** A build that no leader asks about for so long is cancelled. */
  orphanMs: 60_000,
  /** How long Podman gets to clean up after a cancelled build. */
  cancelMs: 10_000,
  /** Size of a Dockerfile, and of its ignore file. */
  textBytesMax: 64 * KiB,
  /** Longer lines of output are split. */
  lineCharsMax: 4_096,
  /** Output that waits for the leader. The oldest is dropped. */
  outputCharsMax: 256 * KiB,
  /** Lines of output in the message of a failure. */
  lastLinesMax: 15,
  /** CPU weight of build steps in cgroup v1 and v2. Containers have 1024 and 100. */
  cpuShares: 64,
  cpuWeight: 6,
  /** The memory of a step: this share of the node's, but at least these bytes, or the memory limit of the service. */
  memoryShare: 0.5,
  memoryBytesMin: 512 * MiB,
  /** Services whose layers stay in the engine, and for how long after their last build. */
  cachedServicesMax: 20,
  cacheMs: 14 * 86_400_000,
  /** Builds of a service whose BuildKit records stay. One is too few: a build does not use the records of an unchanged stage. */
  cachedBuildsMax: 3,
  /** Records of BuildKit that one request removes, and the timeout to list or remove them. */
  prunedRecordsMax: 4_096,
  cacheRequestMs: 600_000,
  /** Interval between checks for layers to remove. */
  pruneMs: 3_600_000,
  /** Interval between removals of BuildKit's records with containerd's image store. */
  containerdPruneMs: 7 * 86_400_000,
} as const;
