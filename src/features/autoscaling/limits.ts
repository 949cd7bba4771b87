// Bounds of autoscaling, each named with its unit.

export const scalingLimits = {
  /** Between two looks at the load of services that scale with it, in milliseconds. */
  scaleEveryMs: 10_000,
} as const;
