// Exit codes, one table: scripts branch on them, so a code never changes its meaning (docs/reference/cli.md, "Exit codes").

import { OrionError, type ErrorCode } from '../lib/errors.ts';

export const exitOk = 0;
export const exitFailed = 1;
export const exitUsage = 2;
/** Ctrl-C while following an operation: 128 plus the signal number, as in a shell. */
export const exitInterrupted = 130;

const exitCodes: Readonly<Record<ErrorCode, number>> = {
  USAGE: exitUsage,
  // No peer responded.
  UNREACHABLE: 3,
  CLUSTER_UNREACHABLE: 3,
  // A peer responded, but the cluster is unavailable.
  NO_LEADER: 4,
  NO_QUORUM: 4,
  // The cluster's state forbids it (409, 412).
  CONFLICT: 5,
  LEVEL_TOO_LOW: 5,
  MISSING_ARCHIVE: 5,
  PRECONDITION_FAILED: 5,
  IDEMPOTENCY_EXPIRED: 5,
  STALE: 5,
  CHOICE_REQUIRED: 5,
  CHANGE_IN_PROGRESS: 5,
  ALREADY_MEMBER: 5,
  REMOVED: 5,
  LAGGING: 5,
  LAST_VOTER: 5,
  QUORUM_AT_RISK: 5,
  // The caller is not authorised (401, 403).
  UNAUTHENTICATED: 6,
  FORBIDDEN: 6,
  LOCKED: 6,
  // The disk of this peer failed or is full: a supervisor should not restart it before the disk is checked.
  DISK_FAILED: 7,
  DISK_FULL: 7,
  // Everything else failed, whatever the reason.
  MALFORMED: exitFailed,
  NOT_FOUND: exitFailed,
  METHOD_NOT_ALLOWED: exitFailed,
  TOO_LARGE: exitFailed,
  STORE_FULL: exitFailed,
  TIMEOUT: exitFailed,
  HEADERS_TOO_LARGE: exitFailed,
  RATE_LIMITED: exitFailed,
  IDEMPOTENCY_MISMATCH: exitFailed,
  UNSUPPORTED_MEDIA_TYPE: exitFailed,
  INVALID: exitFailed,
  BUSY: exitFailed,
  EXPIRED: exitFailed,
  SLOW_WATCHER: exitFailed,
  SCRAPE_FAILED: exitFailed,
  OUTCOME_UNKNOWN: exitFailed,
  DIRECTORY_LOCKED: exitFailed,
  FORMAT_TOO_NEW: exitFailed,
  FORMAT_TOO_OLD: exitFailed,
  LOG_CORRUPT: exitFailed,
  WRONG_CLUSTER: exitFailed,
  CONFIG_INVALID: exitFailed,
  INTERNAL: exitFailed,
};

/** What the process exits with after `error`; 1 for anything but an {@link OrionError} whose code this version knows. */
export function exitCodeOf(error: unknown): number {
  return (error instanceof OrionError ? exitCodes[error.code] : undefined) ?? exitFailed;
}
