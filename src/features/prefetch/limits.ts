// Bounds of the prefetch of images, each named with its unit.

const hourMs = 3_600_000;

export const prefetchLimits = {
  /** The least time between two plans. */
  planMs: 2_000,
  /** A user may have pruned the image since. */
  recheckMs: 6 * hourMs,
  /** Each attempt may count towards the quota of a registry. */
  retry: { baseMs: 120_000, maxMs: 6 * hourMs },
} as const;
