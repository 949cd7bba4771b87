// Limits of discovery.

export const discoveryLimits = {
  /** Initial interval between multicast searches; doubles each time. */
  discoveryPauseMs: 1_000,
  /** The longest such interval. */
  discoveryPauseMaxMs: 60_000,
  /** Minimum interval between responses. Every searcher receives each one. */
  discoveryAnswerMs: 500,
  /** Datagrams read from one search to the next; others are dropped. */
  discoveryHeardMax: 1_000,
  /** Interval for checking that the machine still has the addresses on which its peer listens. */
  ownAddressLookMs: 2_000,
  /** How long a peer waits for an address on its usual network before it tries another network. A switch restarts within this time. */
  ownAddressPatienceMs: 180_000,
} as const;
