// Bounds of the prefetch of images, each named with its unit.

const hourMs = 3_600_000;

export const prefetchLimits = {
  /** The least time between two plans. */
  planMs: 2_000,
  /** A user may have pruned the image since. */
  recheckMs: hourMs,
  /** The same, while a user asks whether apps survive. */
  watchedRecheckMs: 30_000,
  /** The nodes that have the images of an app without copies, including its own. So the scheduler has a choice. */
  nodesWithImage: 3,
  /** So many nodes that fail to fetch them are replaced by others. */
  replacedNodesMax: 2,
  recordedNodesMax: 16,
  errorCharsMax: 1_000,
  /** Each attempt may count towards the quota of a registry. */
  retry: { baseMs: 30_000, maxMs: 6 * hourMs },
} as const;
