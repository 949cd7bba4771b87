// Bounds and timing of updates, each named with its unit. The time limits of their steps are in src/model/holds/deadline.ts.

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;

export const updateLimits = {
  /** How often the leader looks for checks and automatic updates that are due. */
  lookMs: 2_000,
  /** A new leader, and a new image, wait between one and two times this for their first check. */
  firstCheckMs: 10 * minuteMs,
  checkEveryMs: 24 * hourMs,
  /** After a check that has failed. */
  checkRetryMs: 3 * hourMs,
  /** Each is a process on a node. */
  parallelChecksMax: 3,
  /** The apps whose scheduled checks run at once, so that a slow registry does not hold up the others. */
  checkedAppsMax: 2,
  /** After so many failed checks in a row, an alert fires, and no more are recorded. */
  failedChecksMax: 3,
  /** A request gets a continuation after this long, if its check has not ended. */
  requestedCheckMs: 230_000,
  /** The requested checks that can be continued. */
  unfinishedChecksMax: 16,
  /** An automatic update may begin for so long after a tick of its schedule. */
  windowMs: hourMs,
  /** After an automatic update that could not be done. */
  retryMs: 23 * hourMs,
  /** How long a notice about an update is listed among the alerts. */
  noticeMs: 10 * minuteMs,
  pollMs: 100,
  /** For a node to connect to a new leader, and to report what it has kept. */
  reconnectMs: 30_000,
  /** Between two attempts to have a holder keep the data. */
  keepAgainMs: 2_000,
  /** For the copy before a trial. */
  copyMs: hourMs,
  copyAttemptsMax: 3,
  /** For the node with the kept data to return. */
  keeperMs: 5 * minuteMs,
  /** A change of the leader ends a restore, which is then begun again. */
  restoreAttemptsMax: 3,
  /** A service may crash for so long after the others have started, since it may need one without saying so. */
  crashGraceMs: 20_000,
  /** Of one service during one update. */
  editedFieldsMax: 256,
  messageCharsMax: 2_400,
} as const;
