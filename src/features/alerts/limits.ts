// Bounds and timing of alerts and silences.

export const alertLimits = {
  rulesMax: 200,
  silencesMax: 200,
  silenceSecondsMax: 366 * 86_400,
  /** Of one alert. The last one stands for all further subjects. */
  incidentsMax: 32,
  /** Consequences that one incident lists. */
  affectedMax: 64,
  /** The same for its summary. */
  namedMax: 16,
  summaryCharsMax: 600,
  /** Alerts that one command updates. */
  updatesMax: 4,

  evaluateEveryMs: 1_000,
  /** Without channels and rules. */
  unusedEveryMs: 5_000,
  /** After a longer gap between evaluations, the leader was paused, and restarts its timers. */
  pauseMs: 10_000,
  /** A leader sees a problem for this long before it trusts an older start time, which may predate an outage of the cluster. */
  confirmMs: 2_000,
  /** A problem must be gone for this long before it is resolved. */
  resolveMs: 5_000,
  /** The same for a measured value. */
  valueResolveMs: 15_000,
  /** A value within this share of its threshold may be hovering, so it resolves only after `hoverMs`. */
  hoverShare: 0.05,
  hoverMs: 300_000,
  /** The text of a firing incident is rewritten after it has been outdated for this long. */
  refreshMs: 10_000,
  /** If only its numbers are outdated, the delay grows with the age of the incident: to this share of it, up to `hoverMs`. */
  refreshAgeShare: 0.1,
  /** A rule becomes `unknown` after this long without data. Agents report to a new leader sooner. */
  noDataMs: 20_000,
  /** A pending incident is dropped after this long without data. */
  pendingUnknownMs: 60_000,
  /** Services have this long to recover after their node has failed. */
  recoveryMs: 300_000,
  /** The same after a dependency has returned. Longer than the agent's longest restart backoff. */
  dependentRecoveryMs: 90_000,
  /** A resolution that a channel has not accepted is dropped after this long. */
  undeliveredMs: 86_400_000,
  /** Request metrics cover this period. */
  trafficWindowMs: 30_000,
  /** The default interval of an outside check. */
  checkSeconds: 30,
  /** A peer counts as down after this long without a message. */
  peerSilentMs: 5_000,
  /** Clocks may differ by this much. */
  skewMs: 30_000,
  /** A replica has left its crash loop after running for this long. */
  stableMs: 30_000,
  /** If it ran for a while between its crashes, it needs this many times their longest gap. */
  quietGaps: 3,
  /** A job is stuck when it has skipped this many ticks in a row. */
  skippedTicks: 3,
} as const;

/** How long the problem of a built-in alert must last. */
export const builtInDelayMs = {
  brief: 10_000,
  /** From the moment at which the node becomes `unknown`. */
  node: 20_000,
  peer: 30_000,
  service: 30_000,
  volume: 30_000,
  job: 30_000,
  channel: 60_000,
  /** For the other problems of a status, unless they may end by themselves. */
  status: 60_000,
  /** The least delay in a cluster without channels and rules. */
  unwatched: 60_000,
  /** For a service that still serves. */
  degraded: 120_000,
  /** A machine that has just booted sets its clock within this time. */
  clock: 60_000,
  /** From the moment at which a member cluster becomes `away`. A router takes a minute or two to restart. */
  member: 120_000,
  /** Longer than a short outage of the internet or the forge. */
  repository: 900_000,
  /** For a repository that refuses access or lacks the branch. Its poll is retried several times meanwhile. */
  repositoryRefused: 45_000,
  /** More than twice `stableMs`, so that a single restart never fires. */
  slowCrashLoop: 75_000,
  /** For work that a user has started: an upgrade, a joining peer, or the start of a replica. */
  planned: 600_000,
  /** For a first copy, a backup of the state, and copies and backups after a node has returned. */
  catchUp: 3_600_000,
} as const;
