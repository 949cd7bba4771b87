// Bounds of channels, each named with its unit.

export const channelLimits = {
  channelsMax: 16,
  /** Of a URL, a header or a password, before secrets are filled in. */
  valueCharsMax: 2_048,
  headersMax: 16,
  recipientsMax: 32,
  heartbeatSeconds: 60,
  /** Due messages in one request. */
  batchMax: 50,
  sendMs: 15_000,
  retry: { baseMs: 1_000, maxMs: 30_000 },
  retryAfterMsMax: 600_000,
  /** Consecutive failures that are not reported. */
  toleratedFailures: 1,
  /** Consecutive failures after which later messages may overtake a rejected one. */
  orderedFailures: 3,
  /** Of the reason that a receiver gives. */
  detailCharsMax: 300,
  /** Alertmanager forgets alerts when it restarts, so they are repeated. */
  repeatMs: 60_000,
  /** Alertmanager resolves an alert that is not repeated for this long. It must outlast a short loss of the quorum. */
  validMs: 3_600_000,
  testValidMs: 120_000,
} as const;

/** The text in one request before escaping, and the time between requests. */
export const typeLimits = {
  ntfy: { charsMax: 1_300, pauseMs: 5_000 }, // 4,096 bytes; one request in 5 s after a burst
  gotify: { charsMax: 3_000, pauseMs: 1_000 },
  slack: { charsMax: 3_000, pauseMs: 1_000 }, // one message per second
  discord: { charsMax: 950, pauseMs: 2_000 }, // 2,000 characters, including escapes
  telegram: { charsMax: 2_000, pauseMs: 3_000 }, // 4,096 characters; 20 messages per minute in a group
  email: { charsMax: Infinity, pauseMs: 10_000 },
  alertmanager: { charsMax: Infinity, pauseMs: 0 },
  webhook: { charsMax: 0, pauseMs: 0 }, // one message per request
  heartbeat: { charsMax: 0, pauseMs: 0 },
} as const;

/** Of the alert "no-quorum". */
export const quorumLimits = {
  tickMs: 1_000,
  fireMs: 60_000,
  /** For a peer that has had no leader since its start: machines boot at different speeds. */
  bootMs: 180_000,
  resolveMs: 5_000,
  /** Outages that a peer keeps for a failing channel. */
  incidentsMax: 8,
} as const;
