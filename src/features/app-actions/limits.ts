// Limits of the commands on apps.

export const appActionLimits = {
  /** The latest writes of users that an undo searches for changes which it cannot take back. */
  operationsSearchedMax: 2_000,
} as const;
