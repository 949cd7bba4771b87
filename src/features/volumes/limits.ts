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
  /** The wait for the leader's response about a history, for which an agent lists the backups. */
  historyMs: 50_000,
  /** The wait for an agent to report that kept data is gone. */
  forgetMs: 10_000,
} as const;
