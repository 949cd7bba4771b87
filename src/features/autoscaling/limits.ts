// Bounds of autoscaling, each named with its unit.

export const scalingLimits = {
  /** Interval at which the load is sampled. */
  scaleEveryMs: 10_000,
} as const;
