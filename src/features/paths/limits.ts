// The intervals and bounds of the leader's requests for paths.

export const pollLimits = {
  /** Interval between requests to one agent. */
  pollMs: 20_000,
  /** Interval for paths that are present. It exceeds the usual 5 minutes after which autofs unmounts. */
  recheckMs: 360_000,
  /** Delay of the next request after one without a response. */
  retryMs: 1_000,
  /** How long the first reports about a new path wait for those of slower nodes. */
  gatherMs: 500,
  /** Interval between searches for the files of a service that has not started. */
  searchMs: 2_000,
  /** Reports in one command. */
  reportsMax: 100,
} as const;
