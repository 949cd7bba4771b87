// Replaces the API's help, which is written for programs, with hints for the command line. A code without an entry keeps the peer's text.

import type { ErrorCode, OrionError } from '../../lib/errors.ts';
import { ProblemError } from '../../protocol/api/problem.ts';

const again = 'Run it again in a moment.';
const checkPeers = 'Check the peers: orion cluster status.';
const otherVersion = 'The peer may run another version: see orion version.';

/** Empty: the message needs no hint. */
const hints: Readonly<Partial<Record<ErrorCode, string>>> = {
  MALFORMED: '',
  USAGE: '',
  INVALID: '',
  CONFLICT: '',
  CHOICE_REQUIRED: '',
  CHANGE_IN_PROGRESS: '',
  ALREADY_MEMBER: '',
  REMOVED: '',
  LAGGING: '',
  QUORUM_AT_RISK: '',
  TOO_LARGE: '',
  RATE_LIMITED: '',
  UNAUTHENTICATED: '',
  FORBIDDEN: '',
  NOT_FOUND: 'List the objects: orion get KIND.',
  METHOD_NOT_ALLOWED: otherVersion,
  UNSUPPORTED_MEDIA_TYPE: otherVersion,
  IDEMPOTENCY_MISMATCH: otherVersion,
  TIMEOUT: again,
  BUSY: again,
  STALE: 'Check its current state first: orion describe KIND NAME.',
  PRECONDITION_FAILED: 'Check its current state first: orion describe KIND NAME.',
  IDEMPOTENCY_EXPIRED: 'Check whether it was applied (orion get, orion describe), and run it again if not.',
  OUTCOME_UNKNOWN: 'It may have been applied: check (orion get, orion describe) before you run it again.',
  LAST_VOTER: 'Add another voter first: orion cluster add.',
  EXPIRED: 'Too much has changed in the meantime: run it again.',
  HEADERS_TOO_LARGE: 'Use shorter selectors.',
  SLOW_WATCHER: 'Read faster, or watch less: --selector, --field-selector.',
  NO_LEADER: checkPeers,
  NO_QUORUM: checkPeers,
};

/** Precedes the hint for a write that may be retried. */
const nothingApplied = 'Nothing was applied.';

/** The error message followed by its hint. */
export function messageFor(error: OrionError): string {
  const hint = hints[error.code];
  if (!(error instanceof ProblemError) || hint === undefined) return error.message;
  const { detail, help, operation } = error;
  const parts = [
    detail,
    help.startsWith(nothingApplied) ? nothingApplied : '',
    error.code === 'NOT_FOUND' && detail.includes('`orion ') ? '' : hint, // It has a better one.
    operation === undefined ? '' : `To find out, ask any peer: curl PEER${operation}`,
  ].filter((part) => part !== '');
  return parts.map((part, i) => (i < parts.length - 1 && !/[.!?]$/.test(part) ? `${part}.` : part)).join(' ');
}
