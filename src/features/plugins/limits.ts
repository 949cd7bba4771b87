// Bounds of plugins, each named with its unit.

/** Bounds of plugins. All but the first hold for each plugin. */
export const pluginLimits = {
  pluginsMax: 16,
  /** Events that are sent and not acknowledged. */
  unacknowledgedMax: 64,
  lineCharsMax: 1_000_000,
  /** Read from each of its two outputs. */
  charsPerSecond: 1_000_000,
  /** Pause after a message, and after a request. */
  messageMs: 2,
  requestMs: 50,
  logLinesPerMinute: 100,
  logLineChars: 1_000,
  /** A process that makes no progress for this long is restarted. */
  stallMs: 60_000,
  /** From SIGTERM to SIGKILL. */
  graceMs: 1_000,
  /** The first and the longest delay of a restart. */
  restartMs: 1_000,
  restartMaxMs: 60_000,
  /** A process that has run for this long resets that delay. */
  stableMs: 10_000,
  /** Between two writes of its state and cursor. */
  reportMs: 1_000,
  /** Default time for an answer to the scheduler. */
  scoreSeconds: 2,
  /** The longest wait for the response of a webhook. */
  notifyMs: 15_000,
} as const;
