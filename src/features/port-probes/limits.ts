// Timing and bounds of the probes between nodes.

export const portProbeLimits = {
  /** Between the end of a round and the start of the next. */
  pauseMs: 10_000,
  /** Nodes that probe one port, so that the cost for a node does not grow with the cluster. */
  probersMax: 8,
  /** Ports that a condition names. */
  namedMax: 5,
} as const;
