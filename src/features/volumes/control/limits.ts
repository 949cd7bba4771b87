// The bounds of the leader's decisions about copies.

export const copyLimits = {
  /** The notices about one volume that get events at a time. */
  noticesMax: 16,
  /** A holder that is down for longer gets a successor. A reboot takes less. */
  holderDownMs: 300_000,
  /** A copy is too old after this many intervals, but not before `overdueSecondsMin`. */
  overdueIntervals: 5,
  overdueSecondsMin: 120,
  /** The time between passes over all volumes while nothing changes. */
  passMs: 1_000,
  /** Commands of one pass. */
  stepsMax: 64,
  /** Deleted volumes that the leader remembers, for reports that were sent before the deletion. */
  deletedMax: 1_000,
} as const;
