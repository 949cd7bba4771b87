// Expected failures, as opposed to bugs. Each has a stable code, and a message that says what failed and how to fix it.
// src/server/api/errors.ts maps codes to HTTP statuses, and src/cli/exit.ts to exit codes.

export const errorCodes = [
  // Caller errors.
  'MALFORMED',
  'UNAUTHENTICATED',
  'FORBIDDEN',
  // A plain-text request to a secure cluster.
  'LOCKED',
  'NOT_FOUND',
  'METHOD_NOT_ALLOWED',
  'TIMEOUT',
  'CONFLICT',
  // An undo or a restore would put one version on the data of another.
  'CHOICE_REQUIRED',
  'PRECONDITION_FAILED',
  'IDEMPOTENCY_EXPIRED',
  'IDEMPOTENCY_MISMATCH',
  // Some members run a build that is too old for it.
  'LEVEL_TOO_LOW',
  // A manifest names files that no peer has.
  'MISSING_ARCHIVE',
  // Peers have no space for archives.
  'STORE_FULL',
  // A membership change that is not possible now.
  'CHANGE_IN_PROGRESS',
  'ALREADY_MEMBER',
  'REMOVED',
  'LAGGING',
  'LAST_VOTER',
  'QUORUM_AT_RISK',
  'TOO_LARGE',
  'HEADERS_TOO_LARGE',
  'RATE_LIMITED',
  'UNSUPPORTED_MEDIA_TYPE',
  'INVALID',
  'USAGE',
  // Temporarily unavailable; the change was not applied.
  'NO_LEADER',
  'NO_QUORUM',
  'BUSY',
  // It may have been applied.
  'OUTCOME_UNKNOWN',
  // A controller's or dispatcher's command was based on outdated state.
  'STALE',
  // The requested version is older than the retained history.
  'EXPIRED',
  // A watcher that does not keep up.
  'SLOW_WATCHER',
  // A replica did not return its metrics.
  'SCRAPE_FAILED',
  // A hub has no link to its member, or a member cannot reach its hub.
  'CLUSTER_UNREACHABLE',
  // The client reached no peer.
  'UNREACHABLE',
  // A peer cannot use its data directory.
  'DIRECTORY_LOCKED',
  'FORMAT_TOO_NEW',
  'FORMAT_TOO_OLD',
  'LOG_CORRUPT',
  'DISK_FAILED',
  'DISK_FULL',
  'WRONG_CLUSTER',
  'CONFIG_INVALID',
  'INTERNAL',
] as const;

export type ErrorCode = (typeof errorCodes)[number];

/** One problem in an input: its location and how to fix it. */
export interface Issue {
  /** Dotted path from the root of the document, as in `spec.services[0].replicas`; empty for the whole. */
  readonly path: string;
  /** Line in the file, from 1, where the input was text. */
  readonly line?: number;
  readonly message: string;
}

export class OrionError extends Error {
  override readonly name = 'OrionError';
  readonly code: ErrorCode;
  /** All problems at once, so that a file can be fixed in one pass. */
  readonly issues: readonly Issue[];

  /** `message` says what failed and what to do about it. */
  constructor(
    code: ErrorCode,
    message: string,
    options: { issues?: readonly Issue[]; cause?: unknown } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.issues = options.issues ?? [];
  }
}

/** True for an {@link OrionError} with one of `codes` (any code when none is given). */
export function isOrionError(error: unknown, ...codes: readonly ErrorCode[]): error is OrionError {
  return error instanceof OrionError && (codes.length === 0 || codes.includes(error.code));
}

/** Codes of a temporary failure: a later proposal may succeed. */
export const passingCodes = ['NO_LEADER', 'NO_QUORUM', 'BUSY', 'OUTCOME_UNKNOWN'] as const;

/** The message of a caught value. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Whether `error` has one of these codes, such as ENOENT. */
export function isErrno(error: unknown, ...codes: readonly string[]): boolean {
  return error instanceof Error && 'code' in error && codes.includes(String(error.code));
}

/** The code of a call on a network or FUSE file system that the agent has stopped waiting for. */
export const silentCode = 'ESILENT';

/** Whether a failed call says nothing about its file: the process lacks memory or descriptors, or the file system is slow. */
export const isInconclusive = (error: unknown): boolean =>
  isErrno(error, 'EMFILE', 'ENFILE', 'ENOMEM', silentCode);
