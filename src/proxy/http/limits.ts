// Bounds of HTTP towards clients and replicas: each with its unit, and the relations between them.

import { assert } from '../../lib/assert.ts';

const KiB = 1_024;

export const httpLimits = {
  /** The head of a request: its first line and its headers. */
  requestHeadBytesMax: 32 * KiB,
  /** Headers of a request. */
  requestHeadersMax: 200,
  /** The head of an answer of a replica. */
  responseHeadBytesMax: 128 * KiB,
  /** For a client to send the head of a request, and to agree on TLS, in milliseconds. */
  headReadMs: 10_000,
  /** A client that sends nothing of its request, or takes nothing of its answer, for this long is closed, in milliseconds. */
  clientSilenceMs: 60_000,
  /** A client's connection without a request for this long is closed, in milliseconds. */
  clientIdleMs: 75_000,
  /** The same after another build of the proxy has taken over, in milliseconds. */
  leavingIdleMs: 2_000,
  /** A client that has closed its half of the connection is gone if it gets nothing for this long, in milliseconds. */
  halfClosedMs: 2_000,
  /** How long the rest of a request is read that was answered early, in milliseconds: a closed connection could destroy the answer. */
  lingerMs: 5_000,
  /** Requests that a client may send over HTTP/1 before earlier ones are answered; the next one closes the connection. */
  queuedMax: 1_024,
  /** Requests of one HTTP/2 connection at once. */
  streamsMax: 128,
  /** Bytes that a client may send on one HTTP/2 connection before the replica has taken any. */
  windowBytes: 1_024 * KiB,
  /** Bytes of an answer that may wait for its client before no more is read from the replica. */
  waitingBytes: 256 * KiB,
  /** Connections without a request that are kept to one replica. */
  keptMax: 512,
  /** How long they are kept, in milliseconds: many servers close them after 5 seconds. */
  keptMs: 4_000,
  /** The same for requests that may not be repeated, in milliseconds. */
  keptUnsafeMs: 1_000,
  /** An HTTP/2 connection to a replica without calls for this long is closed, in milliseconds. */
  sessionIdleMs: 60_000,
  /** Replicas that one request is sent to at most. */
  attemptsMax: 3,
  /** For a replica to become ready, since a request found none, in milliseconds: restarts and rollouts. */
  replicaWaitMs: 5_000,
  /** The same for a service that scales to zero, in milliseconds. */
  wakeWaitMs: 60_000,
  /** Between two looks for one, in milliseconds. */
  replicaLookMs: 50,
  /** Requests that wait for a replica; the next is answered at once. */
  waitingMax: 4_096,
  /** Between two looks for silent clients and replicas, in milliseconds. */
  lookMs: 500,
  /** Answers that are shorter are not compressed. */
  compressBytesMin: 1_024,
  /** Names of hosts whose routes are remembered as clients write them. */
  hostsMax: 1_024,
} as const;

assert(httpLimits.keptUnsafeMs < httpLimits.keptMs, 'requests that may not be repeated are more careful');
assert(httpLimits.headReadMs < httpLimits.clientSilenceMs, 'a head is read before its body');
assert(httpLimits.replicaLookMs * 10 < httpLimits.replicaWaitMs, 'a request that waits looks several times');
