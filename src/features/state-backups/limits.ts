// The bounds and timing of backups of the state.

const minuteMs = 60_000;

export const stateBackupLimits = {
  /** Backups that each place keeps, by reason. Young ones stay, too (src/model/volumes/retention.ts). */
  keep: { daily: 7, volumes: 2, manual: 3 },
  /** The count for a target at which none may be removed. */
  keepAll: 1_000_000,
  /** A manual backup is refused while the last 7 days have this many. */
  youngMax: 500,
  /** Backups contain images. So of each reason, a voter keeps the `newest`, and older ones up to `olderBytes` in all. */
  voter: { newest: 2, olderBytes: 2 ** 30 },
  periodMs: 24 * 60 * minuteMs,
  /** The first backup waits until the leader's process is this old, because a new cluster is still being set up. */
  settleMs: 15 * minuteMs,
  /** The same after a takeover. Agents have connected by then. */
  afterTakeoverMs: minuteMs,
  /** How often a peer looks for work, besides after each change of a backup. */
  lookMs: 10_000,
  retryMs: 10 * minuteMs,
  /** How long the leader waits for the copy of a connected peer. */
  peerMs: 60 * minuteMs,
  /** Nodes that are tried for one upload. */
  nodesMax: 3,
  errorCharsMax: 1_000,
} as const;

/** Those of a voter's backups, newest first, that exceed `stateBackupLimits.voter`. */
export function overSizeLimit<T>(backups: readonly T[], byteLength: (backup: T) => number): readonly T[] {
  const { newest, olderBytes } = stateBackupLimits.voter;
  let total = 0;
  return backups.slice(newest).filter((backup) => {
    total += byteLength(backup);
    return total > olderBytes;
  });
}
