// Bounds of discovery, each named with its unit.

export const discoveryLimits = {
  /** From one search for peers by multicast to the next, at first, in milliseconds; doubled each time. */
  discoveryPauseMs: 1_000,
  /** The same, at most, in milliseconds. */
  discoveryPauseMaxMs: 60_000,
  /** Between two answers to those who search, in milliseconds: all of them hear each answer. */
  discoveryAnswerMs: 500,
  /** Datagrams read from one search to the next; others are dropped. */
  discoveryHeardMax: 1_000,
  /** Between two looks whether this machine still has the addresses at which its peer listens, in milliseconds. */
  ownAddressLookMs: 2_000,
} as const;
