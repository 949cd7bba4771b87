// Maps error codes to HTTP statuses and hints. docs/reference/http-api/errors.md lists the codes; a test compares both.
// It is not part of the API server because apply records the status of a rejection with the operation.
//
// E1. 503 means "certainly not applied", and 504 "may have been applied". No other status has these meanings.

import type { ErrorCode } from '../../lib/errors.ts';

export interface ErrorMeaning {
  readonly status: number;
  readonly title: string;
  /** What the caller can do now. */
  readonly help: string;
  /** Seconds after which the same request may do better. */
  readonly retryAfter?: number;
}

const broken: Omit<ErrorMeaning, 'title'> = { status: 500, help: 'Check the log of this peer.' };

export const errorMeanings: Readonly<Record<ErrorCode, ErrorMeaning>> = {
  MALFORMED: { status: 400, title: 'Malformed request', help: 'Fix the syntax of the request.' },
  USAGE: { status: 400, title: 'Wrong usage', help: 'GET /api/docs describes every request.' },
  UNAUTHENTICATED: {
    status: 401,
    title: 'Not authenticated',
    help: 'Send a valid token, or the secret of the webhook. `orion login` stores a token for the CLI.',
  },
  FORBIDDEN: {
    status: 403,
    title: 'Forbidden',
    help: 'Use a token whose role is sufficient, and a host name that the peer is configured with.',
  },
  LOCKED: {
    status: 403,
    title: 'Locked cluster',
    help: 'Use https:// after `orion login https://HOST:PORT`. Machines join with `orion cluster join`.',
  },
  NOT_FOUND: { status: 404, title: 'Not found', help: 'Check the name, or list the existing objects.' },
  METHOD_NOT_ALLOWED: {
    status: 405,
    title: 'Method not allowed',
    help: 'Use one of the methods in the Allow header.',
  },
  TIMEOUT: { status: 408, title: 'Request timeout', help: 'Retry, and send the whole request at once.' },
  CONFLICT: { status: 409, title: 'Conflict', help: 'Resolve the conflict and retry.' },
  CHOICE_REQUIRED: {
    status: 409,
    title: 'Version and data would differ',
    help: 'For an undo, set keepData or use undo-with-data. For a restore, set withVersion or keepVersion.',
  },
  STALE: {
    status: 409,
    title: 'Object has changed',
    help: 'Read the object again, and retry if the change is still needed.',
  },
  LEVEL_TOO_LOW: {
    status: 409,
    title: 'A program is too old',
    help: 'Upgrade the older one. A release runs beside its predecessor only.',
  },
  MISSING_ARCHIVE: {
    status: 409,
    title: 'Files are missing',
    help: 'Upload the archive first, as `orion apply` does.',
  },
  STORE_FULL: {
    status: 507,
    title: 'No space for files',
    help: 'Delete services or free disk space on the peers, then retry.',
  },
  CHANGE_IN_PROGRESS: {
    status: 409,
    title: 'Membership change in progress',
    help: 'Check the members of the cluster, and retry if the change is still needed.',
  },
  ALREADY_MEMBER: { status: 409, title: 'Already a member', help: 'Choose another id, or replace the disk.' },
  REMOVED: {
    status: 409,
    title: 'Permanently removed',
    help: 'Start the peer with an empty data directory, and add it.',
  },
  LAGGING: { status: 409, title: 'Lagging', help: 'Wait until it has caught up.' },
  LAST_VOTER: { status: 409, title: 'The last voter', help: 'Add another voter first.' },
  QUORUM_AT_RISK: {
    status: 409,
    title: 'Quorum at risk',
    help: 'First bring a majority of the remaining voters back online.',
  },
  IDEMPOTENCY_EXPIRED: {
    status: 409,
    title: 'Idempotency key expired',
    help: 'Read the object again, and retry with a new key if the change is still needed.',
  },
  EXPIRED: {
    status: 410,
    title: 'Version expired',
    help: 'List the objects again, and continue from the resourceVersion of that list.',
  },
  PRECONDITION_FAILED: {
    status: 412,
    title: 'Precondition failed',
    help: 'Read the object again, and retry if the change is still needed.',
  },
  TOO_LARGE: { status: 413, title: 'Too large', help: 'Send a smaller request.' },
  UNSUPPORTED_MEDIA_TYPE: {
    status: 415,
    title: 'Unsupported media type',
    help: 'Send application/json or application/yaml.',
  },
  INVALID: { status: 422, title: 'Validation failed', help: 'Fix the listed errors.' },
  IDEMPOTENCY_MISMATCH: {
    status: 422,
    title: 'Idempotency key reused',
    help: 'Use a new key for each request, and do not change a request when you retry it.',
  },
  RATE_LIMITED: {
    status: 429,
    title: 'Too many requests',
    help: 'Retry later, at a lower rate.',
    retryAfter: 1,
  },
  SLOW_WATCHER: {
    status: 429,
    title: 'Watcher too slow',
    help: 'Resume from the last id, and read faster or watch fewer objects.',
  },
  HEADERS_TOO_LARGE: { status: 431, title: 'Headers too large', help: 'Send fewer or shorter headers.' },
  SCRAPE_FAILED: {
    status: 502,
    title: 'Scrape failed',
    help: 'Check `metrics` of the service, and the logs of the replica.',
  },
  CLUSTER_UNREACHABLE: {
    status: 502,
    title: 'Cluster unreachable',
    help: 'Check that both clusters are running, and that the member can reach an API port of the hub.',
  },
  NO_LEADER: {
    status: 503,
    title: 'No leader',
    help: 'Retry on any peer.',
    retryAfter: 1,
  },
  NO_QUORUM: {
    status: 503,
    title: 'No quorum',
    help: 'Bring a majority of the peers back.',
    retryAfter: 1,
  },
  BUSY: {
    status: 503,
    title: 'Busy',
    help: 'Retry later, at a lower rate.',
    retryAfter: 1,
  },
  OUTCOME_UNKNOWN: {
    status: 504,
    title: 'Outcome unknown',
    help: 'The change may have been applied. Look up the operation or read the object before you retry.',
  },
  UNREACHABLE: { ...broken, title: 'Unreachable' },
  DIRECTORY_LOCKED: { ...broken, title: 'Directory locked' },
  FORMAT_TOO_OLD: { ...broken, title: 'Format too old' },
  FORMAT_TOO_NEW: { ...broken, title: 'Format too new' },
  LOG_CORRUPT: { ...broken, title: 'Log corrupt' },
  DISK_FAILED: { ...broken, title: 'Disk failed' },
  DISK_FULL: { ...broken, title: 'Disk full' },
  WRONG_CLUSTER: { ...broken, title: 'Wrong cluster' },
  CONFIG_INVALID: { ...broken, title: 'Invalid configuration' },
  INTERNAL: { ...broken, title: 'Internal error' },
};
