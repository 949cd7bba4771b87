// Bounds of the dispatcher, each named with its unit.

import { assert } from '../../lib/assert.ts';
import { KiB, limits } from '../../lib/limits.ts';
import { outputCharsMax } from '../../protocol/agent/replicas.ts';

export const dispatcherLimits = {
  /**
   * Agent sessions on one leader: 1,000 nodes, each of which may reconnect before its old connection is known
   * to be dead.
   */
  agentSessionsMax: 2_000,
  /**
   * How long changes of services, routes and certificates are batched before they are sent to agents, in
   * milliseconds.
   */
  networkCollectMs: 50,
  /** Bounds of the delay before a secret for a proxy that could not be sealed is tried again, in milliseconds. */
  secretRetryMinMs: 500,
  secretRetryMaxMs: 300_000,
  /** Minimum interval between commands about one node's proxy, in milliseconds. */
  proxyReportMs: 1_000,
  /** Timeout of the closing handshake of a session, in milliseconds. */
  agentCloseMs: 1_000,
  /**
   * How long the leader serves agents before it yields, in milliseconds: after an election all connect at
   * once.
   */
  agentTurnMs: 5,
  /** Time for an agent to respond to a ping when another one connects with its identity, in milliseconds. */
  agentPongMs: 1_000,
  /** From the opening of an agent's connection to its hello, in milliseconds. */
  agentHelloMs: 5_000,
  /** One report of an agent, without its output: its message has at most 4,096 characters. */
  agentStatusBytesMax: 32 * KiB,
  /** Reports of one agent per command; later ones are coalesced into the next. */
  agentReportsMax: 32,
  /** Of those, reports with an output. */
  agentOutputsMax: 8,
  /** Pending calls of one type to one agent. */
  agentCallsMax: 32,
  /**
   * How long a service's lines wait for a node that has sent none yet, to keep them in time order, in
   * milliseconds.
   */
  logMergeWaitMs: 3_000,
} as const;

assert(
  dispatcherLimits.agentReportsMax * dispatcherLimits.agentStatusBytesMax +
    dispatcherLimits.agentOutputsMax * outputCharsMax <
    limits.commandBytesMax,
  'a command holds as many reports as it may',
);
