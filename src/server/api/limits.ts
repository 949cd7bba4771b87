// Limits of the HTTP API, each named with its unit.

import { assert } from '../../lib/assert.ts';
import { KiB, limits, MiB } from '../../lib/limits.ts';

export const apiLimits = {
  /** Larger bodies are parsed in the worker thread. */
  inlineBodyChars: 16 * KiB,
  /** Bodies queued for the worker; the next gets BUSY. */
  bodiesMax: 16,
  /** The worker exits after being idle for this long. */
  bodyThreadIdleMs: 60_000,
  /** Heap of the worker. */
  bodyThreadMiBMax: 256,
  /** Interval at which the tokens of open connections are verified again. */
  tokenLookMs: 1_000,
  /** Lifetime of a dashboard session, including renewals. */
  sessionLifeMs: 86_400_000,
  /** Lifetime of a login link. */
  loginLinkMs: 300_000,
  /** Rejected callers whose response is being delayed; further ones get RATE_LIMITED at once. */
  refusedWaitingMax: 100,
  /** Default page size of the audit log. */
  auditPage: 100,
  /** Largest page size of the audit log. */
  auditPageMax: 500,
} as const;

/** Limits on clients. */
export const servingLimits = {
  /** Time for a client to send a whole request. */
  requestReadMs: 10_000,
  /** Time for a client to send the headers. */
  headerReadMs: 5_000,
  /** Interval at which those two timeouts are checked. */
  slowLookMs: 1_000,
  /** A client that reads nothing of its response for this long is disconnected. */
  responseStallMs: 12_000,
  /** An idle connection is closed after this long. */
  keepAliveMs: 72_000,
  /** Request line and headers of one request. */
  headerBytesMax: 16 * KiB,
  /** Headers of one HTTP request. */
  headersMax: 100,
  /** Connections per peer; the next gets BUSY and is closed. Above twice as many, they are dropped. */
  connectionsMax: 4_096,
  /** Connections per client address; the next gets RATE_LIMITED and is closed. */
  connectionsPerClientMax: 2_048,
  /** Requests of one client to one peer in a second. */
  requestsPerSecond: 100_000,
  /** Burst size of that rate limit. */
  requestsBurst: 200_000,
  /** Large writes in flight per peer; the next waits, and eventually gets BUSY. */
  largeWritesBytesMax: 1 * MiB,
  /** Streams (watches, logs, backups) per peer; the next gets BUSY. */
  streamsMax: 2_048,
  /** Streams per client; the next gets RATE_LIMITED. */
  streamsPerClientMax: 1_024,
  /** Queue of one watcher; nothing is added while it is full. */
  watchQueueBytesMax: 1 * MiB,
  /** Events for a watcher that does not keep up are written in pieces of this size. */
  watchJoinBytes: 64 * KiB,
  /** A watcher whose queue stays full for this long is disconnected. */
  watchStallMs: 8_000,
  /** Time that such a watcher has to read its queue and the reason. */
  watchCloseMs: 10_000,
  /** Bytes sent to one watcher per turn. */
  watchTurnBytes: 256 * KiB,
  /** Objects examined for one watcher per turn, selected or not. */
  watchTurnObjects: 500,
  /** Time spent on watchers before yielding to the event loop. */
  watchTurnMs: 5,
  /** Queues of all watchers together; beyond it, only empty queues get events. */
  watchWaitingBytesMax: 64 * MiB,
  /** Interval at which that total is recomputed. */
  watchCountMs: 50,
  /** Cache of serialised changes, for selections with several watchers. */
  watchTextsBytesMax: 32 * MiB,
  /** Interval of bookmarks. */
  watchBookmarkMs: 15_000,
  /** Interval of the leader's statistics. */
  watchStatsMs: 1_000,
  /** A list is written in chunks of about this size, yielding between them. */
  listPieceBytes: 64 * KiB,
  /** Objects examined per chunk. */
  listPieceObjects: 500,
  /** Cache of the JSON of listed objects. */
  listKeptBytesMax: 16 * MiB,
  /** Lifetime of that cache. */
  listKeptMs: 10_000,
  /** Objects in one page of a list. */
  listLimitMax: 500,
  /** Client addresses that are tracked; beyond it, those without a connection are evicted. */
  clientsMax: 16_384,
  /** Time that a stopping peer waits for requests in flight. */
  drainMs: 2_000,
} as const;

/** The same limits with other values, for tests. */
export type ServingLimits = { readonly [Name in keyof typeof servingLimits]: number };

assert(servingLimits.headerReadMs < servingLimits.requestReadMs, 'headers time out before the whole request');
assert(servingLimits.slowLookMs < servingLimits.headerReadMs, 'slow clients are detected in time');
assert(
  servingLimits.requestReadMs + servingLimits.slowLookMs < servingLimits.responseStallMs,
  'a stalled request gets 408 before its connection times out',
);
assert(limits.requestMs < limits.responseMs, 'a client outlasts a request');
assert(limits.requestMs < servingLimits.drainMs, 'every request ends before a drain does');
assert(servingLimits.watchTurnBytes < servingLimits.watchQueueBytesMax, 'a queue holds what one turn adds');
assert(servingLimits.watchQueueBytesMax * 8 <= servingLimits.watchWaitingBytesMax, 'several may read slowly');
assert(servingLimits.watchStatsMs < servingLimits.watchStallMs, 'a watcher that stalls is seen');
assert(
  servingLimits.watchStallMs < servingLimits.responseStallMs,
  'a slow watcher gets the reason before it is disconnected',
);
assert(
  limits.requestMs < servingLimits.responseStallMs,
  'a client that awaits a response is not disconnected',
);
assert(
  servingLimits.connectionsPerClientMax <= servingLimits.connectionsMax,
  'the limit per client fits in the total',
);
assert(
  servingLimits.streamsPerClientMax <= servingLimits.streamsMax,
  'the limit per client fits in the total',
);
assert(servingLimits.streamsMax < servingLimits.connectionsMax, 'streams leave connections for requests');
assert(servingLimits.connectionsMax * 2 < servingLimits.clientsMax, 'every connected client is tracked');
