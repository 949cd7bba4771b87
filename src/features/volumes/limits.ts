// The bounds of volumes.

export const volumeLimits = {
  volumesMax: 1_000,
  /** Deletions that wait for the agent of one node. The data of older ones stays on its disk. */
  deletionsMax: 1_000,
  /** Services of one move that get a held replica on the target. */
  preparedMax: 64,
  /** The error of a failed task or operation. */
  errorCharsMax: 2_000,
  /** The notices whose events a volume remembers. More than `copyLimits.noticesMax`. */
  announcedMax: 32,
  /** More than a volume can have had between a backup of the cluster and its restore. */
  epochsSkippedAfterRestore: 1_000,
  /** The wait for an agent to report that kept data is gone. */
  forgetMs: 10_000,
  /** A larger volume is exported from a holder's copy, which takes less time and space than a new one on its owner. */
  ownExportBytesMax: 4 * 1024 ** 2,
  /** How often an export looks for the result of its copy. */
  exportPollMs: 50,
  /** One page of a directory, as JSON. */
  filePageBytesMax: 1024 ** 2,
  /** How long the files of a backup are read without listing the backups again. */
  knownBackupMs: 60_000,
  /** The restores of paths that the leader runs or remembers. */
  pathRestoresMax: 256,
} as const;

/** The bounds of the leader's decisions about copies. */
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
  /** Moves of volumes and copies in the plan of one rebalance. */
  plannedMovesMax: 200,
  /** Commands of one pass. */
  stepsMax: 64,
  /** Deleted volumes that the leader remembers, for reports that were sent before the deletion. */
  deletedMax: 1_000,
  /** The rate that stands for no limit. It is the highest that DRBD accepts. */
  unlimitedMegabytesPerSecond: 4_000,
} as const;

/** The bounds of moves, restores and imports. Their time limits are in src/model/holds/deadline.ts. */
export const operationLimits = {
  /** Before a drain tries a failed move again. */
  drainBackoff: { baseMs: 10_000, maxMs: 1_800_000 },
} as const;
