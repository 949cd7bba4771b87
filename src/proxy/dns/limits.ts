// Bounds of a node's DNS server, each named with its unit.

import { KiB } from '../../lib/limits.ts';

export const nameLimits = {
  /** Of one question with all that belongs to it; a larger one is refused. */
  queryBytesMax: 4 * KiB,
  /** Questions that wait for other name servers; the next fails. */
  questionsMax: 512,
  /** Clients that wait for them, some for the same answer; the next gets a failure. */
  waitingMax: 4_096,
  /** For the answer of one name server, in milliseconds: three fit into the time that programs wait. */
  answerMs: 1_500,
  /** For how long a name server that did not answer is asked after the others, in milliseconds. */
  askLastMs: 30_000,
  /** TCP connections of clients; the next is closed. */
  connectionsMax: 128,
  /** A client that says nothing for so long is closed, in milliseconds. */
  idleMs: 10_000,
  /** Questions of one TCP connection that wait for their answers; the next are read later. */
  pipelineMax: 16,
  /** For how long a port that is in use is tried before another one is taken, in milliseconds: a proxy that is replaced gives it up soon. */
  portWaitMs: 3_000,
  /** Between two tries, in milliseconds. */
  portRetryMs: 500,
  /** Between two tries to have the port back that was in use, in milliseconds. */
  portReturnMs: 30_000,
} as const;
