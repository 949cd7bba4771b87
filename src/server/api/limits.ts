// Limits of the HTTP API, each named with its unit.

import { KiB } from '../../lib/limits.ts';

export const apiLimits = {
  /** A body up to this size, in characters, is read at once; a larger one on a thread of its own. */
  inlineBodyChars: 16 * KiB,
  /** Bodies that wait for that thread; the next is refused with BUSY. */
  bodiesMax: 16,
  /** That thread ends when it had nothing to do for this long, in milliseconds. */
  bodyThreadIdleMs: 60_000,
  /** Heap of that thread, in MiB. */
  bodyThreadMiBMax: 256,
  /** Between two looks whether the tokens of open connections are still valid, in milliseconds. */
  tokenLookMs: 1_000,
  /** Life of such a session with renewals, in milliseconds. */
  sessionLifeMs: 86_400_000,
  /** Life of a login link, in milliseconds. */
  loginLinkMs: 300_000,
  /** Refused callers that wait for their answer at once; others get it without a wait, as RATE_LIMITED. */
  refusedWaitingMax: 100,
  /** Operations on one page of the audit, unless more or fewer are asked for. */
  auditPage: 100,
  /** Operations that may be asked for on one page. */
  auditPageMax: 500,
} as const;
