// Bounds of the controllers and the scheduler, each named with its unit.

export const controlLimits = {
  /** Replicas that one dry run plans. */
  dryRunReplicasMax: 1_000,
  /** Planned commands that may wait for their commit, one for each new replica. A peer may apply all of them in one turn. */
  controlCommandsMax: 128,
  /** New replicas that share one entry of the log. */
  controlBatchMax: 16,
  /** Interval at which every service is reconciled, whether or not it changed, in milliseconds. */
  controlResyncMs: 5_000,
  /** The first wait before a service whose command was refused is planned again, in milliseconds. */
  controlRetryMs: 50,
  /** The longest such wait, in milliseconds. */
  controlRetryMaxMs: 2_000,
  /** How long the controllers plan before they yield, in milliseconds; the last service may exceed it. */
  controlTurnMs: 3,
} as const;
