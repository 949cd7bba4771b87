// Bounds of the dispatcher, each named with its unit.

import { assert } from '../../lib/assert.ts';
import { KiB, limits } from '../../lib/limits.ts';

export const dispatcherLimits = {
  /** Sessions of agents on one leader: of 1,000 nodes, each of which may connect again before its old connection is known to be dead. */
  agentSessionsMax: 2_000,
  /** Changes of services, routes and certificates are collected for so long before all agents are told, in milliseconds. */
  networkCollectMs: 50,
  /** Between two commands that tell of the proxy of one node, in milliseconds. */
  proxyReportMs: 1_000,
  /** Given to a session that is being closed to close itself, in milliseconds. */
  agentCloseMs: 1_000,
  /** How long the leader serves agents before everything else has its turn, in milliseconds: after an election all come at once. */
  agentTurnMs: 5,
  /** Given to an agent to answer a ping when another one comes with its identity, in milliseconds. */
  agentPongMs: 1_000,
  /** From the opening of an agent's connection to its hello, in milliseconds. */
  agentHelloMs: 5_000,
  /** One report of an agent: its message has at most 4,096 characters. */
  agentStatusBytesMax: 32 * KiB,
  /** Reports of one agent in one command; those that come meanwhile are coalesced into the next. */
  agentReportsMax: 32,
  /** For an agent to answer with its history, in milliseconds. */
  usageAnswerMs: 1_500,
  /** Histories that one agent is asked for at once; a further request is answered as if it kept none. */
  usageRequestsMax: 32,
  /** For how long lines of a service wait for a node that has sent none yet, so that all are in the order of time, in milliseconds. */
  logMergeWaitMs: 3_000,
} as const;

assert(
  dispatcherLimits.agentReportsMax * dispatcherLimits.agentStatusBytesMax < limits.commandBytesMax,
  'a command holds as many reports as it may',
);
