// Limits of the resolver.

export const resolverLimits = {
  /** Older cached addresses are refreshed on use. */
  addressFreshMs: 5_000,
  /** Host names whose addresses are kept; those looked up longest ago are forgotten first. */
  namesMax: 256,
  /** Host names that are looked up at the same time; a further one waits. */
  lookupsMax: 32,
  /** Between two lookups of a peer's own name, without which it cannot listen, in milliseconds. */
  lookupRetryMs: 1_000,
  /** A lookup that takes longer is given up, in milliseconds: resolvers of the system ask several servers several times. */
  lookupMs: 120_000,
  /** The lookup process exits after being idle for this long. */
  lookupIdleMs: 30_000,
} as const;
