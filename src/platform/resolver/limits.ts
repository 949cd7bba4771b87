// Bounds of resolver, each named with its unit.

export const resolverLimits = {
  /** Addresses of a host name that are older are looked up again when they are used, in milliseconds. */
  addressFreshMs: 5_000,
  /** Host names whose addresses are kept; those looked up longest ago are forgotten first. */
  namesMax: 256,
  /** Host names that are looked up at the same time; a further one waits. */
  lookupsMax: 32,
  /** Between two lookups of a peer's own name, without which it cannot listen, in milliseconds. */
  lookupRetryMs: 1_000,
  /** A lookup that takes longer is given up, in milliseconds: resolvers of the system ask several servers several times. */
  lookupMs: 120_000,
  /** The process that looks names up ends when it had nothing to do for this long, in milliseconds. */
  lookupIdleMs: 30_000,
} as const;
