// The bounds of backups.

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;
const dayMs = 24 * hourMs;

export const backupLimits = {
  targetsMax: 100,
  /** Limits the password and the credentials of a target, which every order carries. */
  secretBytesMax: 16_384,
  /** How often the leader looks at the schedules. */
  lookMs: 1_000,
  /** A failed run waits as long as it is overdue, within these bounds, so the waits double. */
  retryMsMin: 30_000,
  retryMsMax: { backup: hourMs, test: dayMs },
  /** The alarm waits for one period of the schedule, within these bounds. */
  graceMsMin: 30_000,
  graceMsMax: 6 * hourMs,
  /** How long a backup waits for a fresh copy on a holder. After that, the owner makes the backup. */
  copyMs: 10 * minuteMs,
  /** How long a collapse of the size suspends retention. */
  collapseMs: 7 * dayMs,
  /** How long a new volume may be the empty successor of a lost one. */
  youngMs: 30 * dayMs,
  /** A stored time that is further in the future is from a leader whose clock was wrong. */
  futureMs: 10 * minuteMs,
  /** A missing target is looked at again after a tenth of the time for which it has been missing, within these bounds. */
  reviewMs: { min: 15_000, max: 10 * minuteMs },
  /** The repositories on which the test of a target tries the password. */
  testedRepositoriesMax: 4,
  /** `restic check`. `postponeMs`: after one that could not run. Each reads one of the `parts` of the data. */
  check: { firstMs: 10 * minuteMs, everyMs: 7 * dayMs, retryMs: dayMs, postponeMs: 10 * minuteMs, parts: 12 },
  /** The services that one restore test starts. */
  testedServicesMax: 64,
  errorCharsMax: 1_000,
} as const;
