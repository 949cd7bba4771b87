// Limits that several parts share, each named with its unit. A limit of one part is in its directory's limits.ts, and those of
// the Raft core are in raft/config.ts.

import { assert } from './assert.ts';

export const KiB = 1024;
export const MiB = 1024 * KiB;

export const limits = {
  /** One HTTP request body. */
  bodyBytesMax: 1 * MiB,
  /** One encoded command: the data of one log entry. */
  commandBytesMax: 2 * MiB,
  /** The data of one setting. */
  settingBytesMax: 256 * KiB,
  /** One secret. */
  secretBytesMax: 64 * KiB,
  /** In `spec.secrets` of one request. */
  generatedSecretsMax: 200,
  /** Characters of a chain, and of a private key. */
  certificateTextMax: 64 * KiB,
  /** Life of the cookie and the ticket of a dashboard session, unless the page renews them, in milliseconds. */
  sessionIdleMs: 900_000,
  /** Services in one request. */
  manifestServicesMax: 1_000,
  /** Routes in one request, and in the cluster. */
  routesMax: 500,
  /** Replicas of one service. */
  replicasMax: 1_000,
  /** Problems listed in one response. */
  issuesMax: 1_000,
  /** One environment variable of a workload, as `NAME=value`: Linux takes no longer string (MAX_ARG_STRLEN). */
  environmentBytesMax: 128 * KiB - 1,
  /** Total size of the remembered writes (state/operations.ts). Beyond it the oldest are dropped. */
  operationsBytesMax: 128 * MiB,
  /** Users' writes that are remembered at least, applied or refused; the oldest are forgotten first, a bundle at a time. */
  operationsMax: 100_000,
  /** Remembered of the path of a write, in characters. */
  operationPathCharsMax: 256,
  /** Remembered of a User-Agent, in characters. */
  operationAgentCharsMax: 128,
  /** The origin of a member change, stored with it in the log: JSON, in characters. */
  memberNoteCharsMax: 4_096,
  /** The part of a request's time that is reserved for the commit, after a new member has responded or a body was read. */
  commitReserveMs: 500,
  /** Deadline of a read or write: 2 s, less the time for the response to travel. */
  requestMs: 1_900,
  /** How long a client waits for that response on a fast link. */
  responseMs: 3_000,
  /** Polling interval of a request that waits for a leader. */
  leaderRetryMs: 100,
  /** Entries applied between two checks of the clock. */
  applyPortionEntries: 64,
  /** Between two ticks of the Raft core, in milliseconds. */
  tickMs: 20,
  /** Time for an orderly stop after a fatal error, in milliseconds; then the peer kills itself. */
  fatalStopMs: 3_000,
  /** Time for an orderly stop on request, in milliseconds; then the peer kills itself. Containers get 10 s. */
  stopMs: 8_000,
  /** A snapshot transfer is abandoned after this much silence. */
  snapshotSilenceMs: 30_000,
  /** How long a sent state stays open for a receiver that reconnects. */
  snapshotKeepMs: 30_000,
  /** Timeout of the TLS handshake on a secure peer. */
  handshakeMs: 5_000,
  /** Connections to one port whose handshake is not over; the next is dropped. */
  handshakesMax: 1_024,
  /** Those from one address. */
  handshakesPerClientMax: 512,
  /** The pause of a leader in a rehearsal, in seconds. */
  pauseSecondsMax: 10,
  /** One text in a handshake, in characters. */
  linkTextCharsMax: 1_024,
  /** Refusals remembered so that each is logged once; the oldest is dropped first. */
  refusalsToldMax: 64,
  /** One segment file of the log. A larger batch still goes into one segment. */
  segmentBytesMax: 16 * MiB,
  /** Interval for checking the disk's free space. */
  diskLookMs: 1_000,
  /** The newest entries of the log that are never cut off, for peers that were away for a while. */
  logKeepEntries: 10_000,
  /** The newest entries of the log, read into memory when a peer starts. */
  logTailBytesMax: 16 * MiB,
  /** The longest delay before a changed row is flushed. Versions overwritten meanwhile are never written. */
  flushMs: 3_000,
  /** Peers compare their states at each index that this divides. */
  stateHashEvery: 1_000,
  /** How long peers wait for further hashes after two different ones, in milliseconds. */
  stateHashGraceMs: 5_000,
  /** Delay before retrying a flush that found the disk full. */
  flushRetryMs: 1_000,
  /** One frame of a backup: a chunk of rows, of which one may be as large as a row may be. */
  backupFrameBytesMax: 16 * MiB,
  /** One message of an agent. */
  agentMessageBytesMax: 4 * MiB,
  /** Proxy problems that an agent reports. */
  proxyProblemsMax: 8,
  /** Characters of each. */
  proxyProblemChars: 400,
  /** Bytes queued to one agent; past it the session is closed, and a new one starts from the whole set. */
  agentQueueBytesMax: 16 * MiB,
  /** How long a peer accepts new connections before it yields to the event loop. */
  acceptTurnMs: 5,
  /** How long it holds new connections back while each turn brings another one, in milliseconds. */
  acceptGatherMs: 250,
  /** Between two heartbeats of an agent, in milliseconds. */
  agentHeartbeatMs: 1_000,
  /** Between two measurements of what the replicas of a node use, in milliseconds. */
  usageSampleMs: 5_000,
  /** Measurements that are averaged into one value of the history. */
  usageStepSamples: 2,
  /** Values of the history of a replica or a node: 15 minutes. */
  usageStepsMax: 90,
  /** Without a heartbeat for this long a node is unknown, in milliseconds. */
  nodeUnknownMs: 4_000,
  /** Without a heartbeat for this long a node is down, and its replicas run elsewhere, in milliseconds. */
  nodeDownMs: 10_000,
  /** Without a ready check, a replica whose port stays closed counts as ready so long after its start, in milliseconds. */
  closedPortMs: 10_000,
  /** How long a service avoids a node on which a replica could not start for a reason of the node, in milliseconds. */
  nodeAvoidMs: 300_000,
  /** Nodes that one service avoids at once. A replica that failed on so many stays where it is. */
  nodesAvoidedMax: 8,
  /** Mounts of one binding, and its image volumes. */
  dataPathsMax: 256,
  /** A new leader waits this long before it considers a rollout late, because agents must find it first. */
  rolloutGraceMs: 15_000,
  /** Files of one service: its archive, uncompressed. */
  archiveBytesMax: 2 * 1024 * MiB,
  /** One layer of an image, uncompressed: the largest archive. */
  layerBytesMax: 8 * 1024 * MiB,
  /** Files and links in it. */
  sourceFilesMax: 500_000,
  /** An archive transfer fails after this long without progress. */
  archiveIdleMs: 60_000,
  /** Revisions kept of one service. */
  revisionsMax: 10,
  /** Generations of the cluster secret that are kept: a token outlives one rotation fewer than that. */
  clusterSecretsMax: 8,
  /** How long an invitation is valid, in seconds. */
  inviteSeconds: 900,
  /**
   * For one try to renew a certificate, in milliseconds. It is as long as one issuing process may run: an earlier retry would start
   * another one, and slow down a busy peer until none finishes in time.
   */
  renewMs: 120_000,
  /** Between two rounds of such tries, in milliseconds. */
  joinRetryMs: 500,
  /** Interval at which a peer checks whether its certificate needs renewal. */
  peerRenewalMs: 5_000,
  /** Interval at which an agent, or a peer without a leader, asks for a renewal. */
  renewalAskMs: 30_000,
  /** IP addresses in one certificate. */
  certificateAddressesMax: 16,
  /** Between two ticks of the controllers, in milliseconds. */
  controlTickMs: 250,
  /** From an agent's dial until its WebSocket is open, in milliseconds: a paused peer costs no more than this. */
  agentConnectMs: 1_000,
  /** Characters kept of a hook's response, and of its last output. */
  hookReportChars: 2_048,
  /** Bytes of one frame of a tunnel (src/protocol/agent/tunnel.ts). */
  tunnelFrameBytesMax: 128 * KiB,
  /** Bytes of a tunnel that wait on one peer for each side; beyond it the other side waits. */
  tunnelQueueBytesMax: 1 * MiB,
  /** Tunnels open at once through one leader, and to one agent; the next is refused. */
  tunnelsMax: 256,
  /** From the opening of a client's connection to its request, and from there to the connection of the agent, in milliseconds. */
  tunnelOpenMs: 10_000,
  /** Ping interval of a tunnel's connections. A paused connection would not otherwise notice that it was closed. */
  tunnelPingMs: 5_000,
  /** Files, directories and links in one copy to or from a replica. */
  copyEntriesMax: 1_000_000,
  /** Bytes of one such copy. */
  copyBytesMax: 1024 * 1024 * MiB,
  /** A file of a volume that is read as text, for an editor. */
  textFileBytesMax: MiB,
  /** Log lines that one stream may have in flight from agent to reader. */
  logCreditLines: 1_000,
  /** Log streams open at once on one leader. */
  logStreamsMax: 256,
  /** The highest revision by which logs are selected. */
  logRevisionMax: 999_999_999,
  /** Lines before the end that a reader of logs gets of each replica, unless it asks for more or fewer. */
  logTailLines: 100,
  /** Lines before the end that a reader of logs may ask for, of each replica. */
  logTailLinesMax: 10_000,
  /** A text or an expression that lines of logs are searched for, in characters. */
  logGrepChars: 1_000,
  /** Bytes of a process's own log that are buffered while its output is blocked; further lines are dropped. */
  logWaitingBytesMax: 256 * KiB,
  /** Between two tries to write them, in milliseconds. */
  logRetryMs: 100,
  /** How long a node keeps the log of a replica that was replaced or removed, in milliseconds: a week. */
  logPreviousMs: 7 * 24 * 3_600_000,
  /** All such logs of one node together; the oldest go first. */
  logPreviousBytesMax: 100 * MiB,
} as const;

/** Bounds of the proxy of a machine. */
export const proxyLimits = {
  /** Connections of clients to services at once; the next is closed. */
  connectionsMax: 16_384,
  /** Idle time before TCP keep-alive probes. */
  keepAliveMs: 60_000,
  /** From the choice of a replica until it has accepted the connection, in milliseconds. */
  connectMs: 2_000,
  /** Replicas that are tried for one connection. */
  triesMax: 4,
  /** Until replicas that refused a connection are tried again for it, in milliseconds. */
  tryAgainMs: 250,
  /** Consecutive failures after which a replica is ejected. */
  failuresMax: 3,
  /** Length of the first ejection; doubles with each further failure. */
  leftOutMs: 1_000,
  /** Length of the longest ejection. */
  leftOutMaxMs: 30_000,
  /** Minimum interval between trial requests to an ejected replica. */
  trialMs: 1_000,
  /** For the first bytes of a connection that may speak HTTP, in milliseconds: in other protocols, servers may speak first. */
  firstBytesMs: 50,
  /** How long after its start a container that is not ready gets clients from the proxy. Until then, they wait. */
  listenWithinMs: 5_000,
  /** Between two tries to listen on a port that is in use, in milliseconds. */
  listenRetryMs: 5_000,
  /** How long routes wait for a user's own proxy to restart before they take its ports, in milliseconds. */
  takeoverDelayMs: 9_000,
  /** How long proxies speak both plain text and TLS after their agent got its first credentials, in milliseconds: others get theirs meanwhile. */
  conversionMs: 60_000,
  /** Between two reports of traffic, in milliseconds. */
  trafficMs: 5_000,
  /** Interval for finding unused on-demand services. */
  demandSweepMs: 500,
  /** Interval for polling the agents' directories. */
  directoryLookMs: 5_000,
  /** Requests that a proxy sends through itself before it takes over from another one. */
  warmUpRequests: 4_000,
  /** For them, in milliseconds. */
  warmUpMs: 5_000,
  /** For another build of the proxy to start, and again to take over, in milliseconds. */
  replacementMs: 30_000,
  /** A proxy exits if no agent attaches within this time. */
  firstAgentMs: 60_000,
  /** One message of an agent. */
  linkMessageBytesMax: 64 * MiB,
  /** Bytes queued to one agent; past it the connection is closed. */
  linkQueueBytesMax: 4 * MiB,
  /** Agents that are connected at once; the next is refused. */
  linksMax: 1_024,
  /** The handshake line of a relayed connection. */
  preambleBytesMax: 1 * KiB,
  /** Timeout of that handshake. */
  preambleMs: 5_000,
  /** Concurrent UDP clients; the least recently active is evicted. */
  udpClientsMax: 4_096,
  /** A client of a UDP port that is silent in both directions for so long is forgotten, in milliseconds. */
  udpIdleMs: 60_000,
  /** Its datagrams that wait for the connection to a replica; further ones are dropped. */
  udpWaitingMax: 16,
  /** Bytes of datagrams that wait on a connection between two proxies; further ones are dropped. */
  udpQueueBytesMax: 1 * MiB,
} as const;

/** Bounds of recorded events. */
export const eventLimits = {
  /** Events kept; those last seen longest ago are forgotten first. */
  keptMax: 2_000,
  /** Events that wait to be recorded on a leader; one beyond it is dropped. */
  pendingMax: 256,
  /** The message of one event, in characters. */
  messageChars: 512,
  /** Between two commands that record events, in milliseconds. */
  everyMs: 1_000,
  /** Commands waiting for their commit above which a leader records none. */
  waitingProposalsMax: 128,
  /** Rows waiting for their flush above which a leader records none. */
  unflushedRowsMax: 10_000,
} as const;

/** Bounds of what the state keeps beside its objects: rows that hold many records, and the window of changes. */
export const recordLimits = {
  /** Records in one row (state/bundles.ts). The last row is written again with each flush until it is full. */
  bundleRecordsMax: 64,
  /** Bytes of records with which a row is full. */
  bundleBytesMax: 16 * KiB,
  /** A workload of at least this many bytes is stored in a row of its own (state/stored.ts). */
  splitSpecBytesMin: 4 * KiB,
  /** Entries in the window of changes, at least, from which watches resume and objects are read as they were. */
  windowChangesMax: 10_000,
  /** Bytes of objects as they were in the window of changes; past it, it holds fewer entries. */
  windowBytesMax: 64 * MiB,
  /** Bytes of objects as they were before one entry; an entry that changes more ends the window. */
  windowChangeBytesMax: 2 * MiB,
} as const;

/** Jobs and runs. Apply reads most of them, so a change needs a new level (src/model/level.ts, L3). */
export const jobLimits = {
  /** Of the delivery id and the event name that a run keeps from its webhook. */
  hookLabelCharsMax: 128,
  /** Leaves space in a name for the run's number. */
  nameCharsMax: 52,
  expressionsMax: 16,
  retriesMax: 100,
  parallelMax: 100,
  /** Of all tasks of a run together: its row lists them. */
  attemptsMax: 400,
  keepMax: 1_000,
  /** Of time-outs and deadlines: 24 days, which one timer can wait. */
  secondsMax: 24 * 86_400,
  /** Pending and running runs of one job; a further one is refused. */
  activeRunsMax: 200,
  /** Input, variables and arguments of one run, as JSON. */
  runBytesMax: 256 * 1_024,
  /** The total that all tasks of one run write to $ORION_OUTPUT. */
  outputBytesMax: 64 * KiB,
  /** Entries of `status.missed`; the oldest go first. */
  missedMax: 100,
  /** Entries of `status.settled`; the two closest ones are joined. */
  periodsMax: 8,
  /** A longer series of skipped ticks may be the work of a wrong clock (src/server/control/jobs/ticks.ts). */
  clockJumpMs: 60_000,
  /** A reader of the logs of a job or run gets those of its newest attempts. */
  logAttemptsMax: 100,
  retryBackoff: { baseMs: 2_000, maxMs: 300_000 },
} as const;
assert(limits.settingBytesMax < limits.bodyBytesMax, 'a request holds the largest setting');
assert(limits.bodyBytesMax < limits.commandBytesMax, 'a command holds the largest request, normalised');
assert(limits.agentHeartbeatMs * 3 < limits.nodeUnknownMs, 'a node misses three heartbeats first');
assert(limits.nodeUnknownMs < limits.nodeDownMs, 'a node is unknown before it is down');
assert(limits.handshakesPerClientMax * 2 <= limits.handshakesMax, 'one client does not keep all others out');
assert(limits.controlTickMs < eventLimits.everyMs, 'events are told as often as they may be');
assert(
  eventLimits.pendingMax * (eventLimits.messageChars * 4 + 1_024) < limits.commandBytesMax,
  'a command holds all events that wait',
);
assert(eventLimits.pendingMax <= eventLimits.keptMax, 'what one command records is kept');
assert(
  (recordLimits.windowChangeBytesMax + recordLimits.bundleBytesMax) * 8 <= recordLimits.windowBytesMax,
  'the window holds several changes',
);
assert(
  recordLimits.bundleRecordsMax * 100 <= recordLimits.windowChangesMax &&
    recordLimits.windowChangesMax <= limits.operationsMax,
  'what goes at once is little of what is kept',
);
