// Bounds and timing of rehearsals, each named with its unit.

export const rehearsalLimits = {
  /** How often the leader looks at those that wait, and at the schedule. */
  lookMs: 1_000,
  /** One that waits for longer is impossible. */
  waitMs: 5 * 60_000,
  /** One that was interrupted so often is impossible. */
  attemptsMax: 3,
  messageCharsMax: 2_400,
} as const;
