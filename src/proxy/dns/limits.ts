// Limits of a node's DNS server.

import { KiB } from '../../lib/limits.ts';

export const nameLimits = {
  /** Larger queries are refused. */
  queryBytesMax: 4 * KiB,
  /** Upstream queries in flight; the next fails. */
  questionsMax: 512,
  /** Clients waiting for them, possibly for the same one; the next fails. */
  waitingMax: 4_096,
  /** Timeout for one upstream server. Three fit into a typical resolver's timeout. */
  answerMs: 1_500,
  /** How long an unresponsive server is tried last. */
  askLastMs: 30_000,
  /** TCP connections of clients; the next is closed. */
  connectionsMax: 128,
  /** An idle client is disconnected after this time. */
  idleMs: 10_000,
  /** Pending queries per TCP connection; reading pauses at this limit. */
  pipelineMax: 16,
  /** How long to retry a busy port before using another. A proxy that is being replaced releases it soon. */
  portWaitMs: 3_000,
  /** Pause between those attempts. */
  portRetryMs: 500,
  /** Interval between attempts to return to the preferred port. */
  portReturnMs: 30_000,
} as const;
