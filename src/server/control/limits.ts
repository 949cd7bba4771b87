// Limits of the controllers and the scheduler.

export const controlLimits = {
  /** Maximum number of replicas that one dry run plans. */
  dryRunReplicasMax: 1_000,
  /**
   * Maximum number of uncommitted commands, counting one per new replica. A peer may apply all of them in one
   * event loop iteration.
   */
  controlCommandsMax: 128,
  /** Maximum number of new replicas in one log entry. */
  controlBatchMax: 16,
  /** Interval at which every service is reconciled, whether or not it changed, in milliseconds. */
  controlResyncMs: 5_000,
  /** Initial backoff before a service whose command was refused is planned again. */
  controlRetryMs: 50,
  /** Upper bound of that backoff. */
  controlRetryMaxMs: 2_000,
  /** How long the controllers plan before they yield, in milliseconds; the last service may exceed it. */
  controlTurnMs: 3,
  /** How long a node has to be back before replicas are spread to it, in milliseconds. */
  spreadAfterMs: 120_000,
  /** Unanswered questions to plugins, and how long their scores are used, in milliseconds. */
  scoreQuestionsMax: 8,
  scoresKeptMs: 5_000,
} as const;
