// HTTP limits towards clients and replicas.

import { assert } from '../../lib/assert.ts';

const KiB = 1_024;

export const httpLimits = {
  /** The head of a request: its first line and its headers. */
  requestHeadBytesMax: 32 * KiB,
  /** Headers of a request. */
  requestHeadersMax: 200,
  /** The body of a request that switches protocols. With a longer one, Upgrade is ignored. */
  upgradeBodyBytesMax: 64 * KiB,
  /** The head of a replica's response. */
  responseHeadBytesMax: 128 * KiB,
  /** Timeout for the TLS handshake, and for the head of a request. */
  headReadMs: 10_000,
  /** A client that stalls its request or response for this long is disconnected. */
  clientSilenceMs: 60_000,
  /** Idle timeout of a client connection. */
  clientIdleMs: 75_000,
  /** The same after another build of the proxy has taken over. */
  leavingIdleMs: 2_000,
  /** A half-closed client that is sent nothing for this long is disconnected. */
  halfClosedMs: 2_000,
  /** How long to drain a request after an early response. Closing at once could discard the response. */
  lingerMs: 5_000,
  /** Turns of the event loop for which requests give way to new connections. One busy turn could use up a limit in time. */
  acceptTurnsMax: 128,
  /** Pipelined HTTP/1 requests; the next closes the connection. */
  queuedMax: 1_024,
  /** Concurrent requests per HTTP/2 connection. */
  streamsMax: 128,
  /** Bytes that a client may send on one HTTP/2 connection before the replica has taken any. */
  windowBytes: 1_024 * KiB,
  /** Response bytes buffered for a client before reading from the replica pauses. */
  waitingBytes: 256 * KiB,
  /** Idle connections per replica. */
  keptMax: 512,
  /** Their idle timeout. Many servers close them after 5 seconds. */
  keptMs: 4_000,
  /** The same for requests that cannot be retried. */
  keptUnsafeMs: 1_000,
  /** Idle timeout of an HTTP/2 connection to a replica. */
  sessionIdleMs: 60_000,
  /** Replicas that one request is sent to at most. */
  attemptsMax: 3,
  /** How long requests wait for a ready replica, during restarts and rollouts. */
  replicaWaitMs: 5_000,
  /** The same for a service that scales to zero. */
  wakeWaitMs: 60_000,
  /** Polling interval of waiting requests. */
  replicaPollMs: 50,
  /** Requests that wait for a replica; the next is refused. */
  waitingMax: 4_096,
  /** Interval of the timeout checks. */
  pollMs: 500,
  /** Timeout for connecting to the `url` of a route, including DNS and TLS. */
  urlConnectMs: 10_000,
  /** A request that has been forwarded to a `url` this often is in a loop. */
  urlHopsMax: 8,
  /** Interval of the health checks of peers, while the dashboard's route is in use. */
  peerCheckMs: 1_000,
  /** Timeout for such a check, and for connecting to a peer. */
  peerSilenceMs: 2_000,
  /** Shorter responses are not compressed. */
  compressBytesMin: 1_024,
  /** Size of the cache from Host headers to routes. */
  hostsMax: 1_024,
} as const;

assert(httpLimits.keptUnsafeMs < httpLimits.keptMs, 'requests that may not be repeated are more careful');
assert(httpLimits.headReadMs < httpLimits.clientSilenceMs, 'a head is read before its body');
assert(httpLimits.replicaPollMs * 10 < httpLimits.replicaWaitMs, 'a request that waits looks several times');
