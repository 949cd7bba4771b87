// Bounds that several parts share, each named with its unit. A bound of a single part is in the limits.ts of its directory.
// (Those of the Raft core are in raft/config.ts.)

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
  /** Problems listed in one answer. */
  issuesMax: 1_000,
  /** One environment variable of a workload, as `NAME=value`: Linux takes no longer string (MAX_ARG_STRLEN). */
  environmentBytesMax: 128 * KiB - 1,
  /** Bytes of what is remembered of them, together (state/operations.ts); past it the oldest are forgotten, too. */
  operationsBytesMax: 128 * MiB,
  /** Users' writes that are remembered at least, applied or refused; the oldest are forgotten first, a bundle at a time. */
  operationsMax: 100_000,
  /** Remembered of the path of a write, in characters. */
  operationPathCharsMax: 256,
  /** Remembered of a User-Agent, in characters. */
  operationAgentCharsMax: 128,
  /** The origin of a member change, stored with it in the log: JSON, in characters. */
  memberNoteCharsMax: 4_096,
  /** Kept of a request's time for the commit, once a new member has answered or a body was read, in milliseconds. */
  commitReserveMs: 500,
  /** How long a read or a write may take before it is answered, one way or another: 2 s, less the way back. */
  requestMs: 1_900,
  /** Between two looks for a leader while a request waits for one, in milliseconds. */
  leaderRetryMs: 100,
  /** Entries in one portion: they are applied without a look at the clock. */
  applyPortionEntries: 64,
  /** Between two ticks of the Raft core, in milliseconds. */
  tickMs: 20,
  /** Time for an orderly stop after a fatal error, in milliseconds; then the peer kills itself. */
  fatalStopMs: 3_000,
  /** Time for an orderly stop on request, in milliseconds; then the peer kills itself. Containers get 10 s. */
  stopMs: 8_000,
  /** Without a word for this long the other side of a snapshot's transfer is given up, in milliseconds. */
  snapshotSilenceMs: 30_000,
  /** How long a state that was sent is kept open for a receiver that comes back, in milliseconds. */
  snapshotKeepMs: 30_000,
  /** Time from the start of a connection to a locked peer until its TLS handshake is over, in milliseconds. */
  handshakeMs: 5_000,
  /** Connections to one port whose handshake is not over; the next is dropped. */
  handshakesMax: 1_024,
  /** Those from one address. */
  handshakesPerClientMax: 512,
  /** The pause of a leader in a rehearsal, in seconds. */
  pauseSecondsMax: 10,
  /** One text in a handshake, in characters. */
  linkTextCharsMax: 1_024,
  /** Refusals remembered, each told only once; the oldest is forgotten first. */
  refusalsToldMax: 64,
  /** One segment file of the log; a larger batch still stands in one segment. */
  segmentBytesMax: 16 * MiB,
  /** Between two looks at the room on that disk, in milliseconds. */
  diskLookMs: 1_000,
  /** The newest entries of the log that are never cut off, for peers that were away for a while. */
  logKeepEntries: 10_000,
  /** The newest entries of the log, read into memory when a peer starts. */
  logTailBytesMax: 16 * MiB,
  /** The longest that a changed row waits for its flush to begin, in milliseconds: what is written over until then is not written. */
  flushMs: 3_000,
  /** Peers compare their states at each index that this divides. */
  stateHashEvery: 1_000,
  /** How long peers wait for further hashes after two different ones, in milliseconds. */
  stateHashGraceMs: 5_000,
  /** After a flush that found the disk full, until it is made again, in milliseconds. */
  flushRetryMs: 1_000,
  /** One frame of a backup: a chunk of rows, of which one may be as large as a row may be. */
  backupFrameBytesMax: 16 * MiB,
  /** One message of an agent. */
  agentMessageBytesMax: 4 * MiB,
  /** What the proxy of a node cannot serve: problems that its agent tells. */
  proxyProblemsMax: 8,
  /** Characters of each. */
  proxyProblemChars: 400,
  /** Bytes queued to one agent; past it the session is closed, and a new one starts from the whole set. */
  agentQueueBytesMax: 16 * MiB,
  /** How long a peer begins to serve new connections before everything else has its turn, in milliseconds. */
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
  /** A new leader waits so long before it judges that a rollout is late, in milliseconds: agents have to find it first. */
  rolloutGraceMs: 15_000,
  /** Files of one service: its archive, uncompressed. */
  archiveBytesMax: 2 * 1024 * MiB,
  /** Files and links in it. */
  sourceFilesMax: 500_000,
  /** A transfer of an archive that does not come forward for so long fails, in milliseconds. */
  archiveIdleMs: 60_000,
  /** Revisions kept of one service. */
  revisionsMax: 10,
  /** Generations of the cluster secret that are kept: a token outlives one rotation fewer than that. */
  clusterSecretsMax: 8,
  /** How long an invitation is valid, in seconds. */
  inviteSeconds: 900,
  /** For one try to join a cluster, or to renew a certificate, in milliseconds: a small board signs slowly. */
  joinMs: 15_000,
  /** For the replacement of the authority, in milliseconds: it signs twice, and seals the keys of all secrets anew. */
  rotateMs: 60_000,
  /** Between two rounds of such tries, in milliseconds. */
  joinRetryMs: 500,
  /** Between two looks of a peer whether its certificate is good, in milliseconds. */
  peerRenewalMs: 5_000,
  /** Between two questions of an agent, or of a peer without a leader, whether its certificate is good, in milliseconds. */
  renewalAskMs: 30_000,
  /** IP addresses in one certificate. */
  certificateAddressesMax: 16,
  /** Between two ticks of the controllers, in milliseconds. */
  controlTickMs: 250,
  /** From an agent's dial until its WebSocket is open, in milliseconds: a paused peer costs no more than this. */
  agentConnectMs: 1_000,
  /** Characters of the answer of a hook, and of its last output, each. */
  hookReportChars: 2_048,
  /** Bytes of one frame of a tunnel (src/protocol/agent/tunnel.ts). */
  tunnelFrameBytesMax: 128 * KiB,
  /** Bytes of a tunnel that wait on one peer for each side; beyond it the other side waits. */
  tunnelQueueBytesMax: 1 * MiB,
  /** Tunnels open at once through one leader, and to one agent; the next is refused. */
  tunnelsMax: 256,
  /** From the opening of a client's connection to its request, and from there to the connection of the agent, in milliseconds. */
  tunnelOpenMs: 10_000,
  /** Between two pings on each connection of a tunnel, in milliseconds: one that is not read does not tell of its end otherwise. */
  tunnelPingMs: 5_000,
  /** Files, folders and links in one copy to or from a replica. */
  copyEntriesMax: 1_000_000,
  /** Bytes of one such copy. */
  copyBytesMax: 1024 * 1024 * MiB,
  /** Log lines that one stream may have in flight from agent to reader. */
  logCreditLines: 1_000,
  /** Log streams open at once on one leader. */
  logStreamsMax: 256,
  /** Lines before the end that a reader of logs gets of each replica, unless it asks for more or fewer. */
  logTailLines: 100,
  /** Lines before the end that a reader of logs may ask for, of each replica. */
  logTailLinesMax: 10_000,
  /** A text or an expression that lines of logs are searched for, in characters. */
  logGrepChars: 1_000,
  /** Lines of a process's own log that wait for a file or reader that takes none; further ones are dropped. */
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
  /** After so long without a byte, the system asks whether the other side of a connection is still there, in milliseconds. */
  keepAliveMs: 60_000,
  /** From the choice of a replica until it has accepted the connection, in milliseconds. */
  connectMs: 2_000,
  /** Replicas that are tried for one connection. */
  triesMax: 4,
  /** Until replicas that refused a connection are tried again for it, in milliseconds. */
  tryAgainMs: 250,
  /** Requests to a replica that may fail in a row before others are chosen for a while. */
  failuresMax: 3,
  /** The first such while, in milliseconds; doubled with each further failure. */
  leftOutMs: 1_000,
  /** The longest, in milliseconds. */
  leftOutMaxMs: 30_000,
  /** Until a replica that was left out has served again, it gets a request no more often than this, in milliseconds. */
  trialMs: 1_000,
  /** For the first bytes of a connection that may speak HTTP, in milliseconds: in other protocols, servers may speak first. */
  firstBytesMs: 50,
  /** Between two tries to listen on a port that is in use, in milliseconds. */
  listenRetryMs: 5_000,
  /** How long proxies speak both plain text and TLS after their agent got its first credentials, in milliseconds: others get theirs meanwhile. */
  conversionMs: 60_000,
  /** Between two reports of traffic, in milliseconds. */
  trafficMs: 5_000,
  /** Between two looks for services that are not used any more, in milliseconds. */
  demandSweepMs: 500,
  /** Between two looks at the directories of agents, in milliseconds. */
  directoryLookMs: 5_000,
  /** Requests that a proxy sends through itself before it takes over from another one. */
  warmUpRequests: 4_000,
  /** For them, in milliseconds. */
  warmUpMs: 5_000,
  /** For another build of the proxy to start, and again to take over, in milliseconds. */
  replacementMs: 30_000,
  /** A proxy to which no agent attaches ends after so long, in milliseconds. */
  firstAgentMs: 60_000,
  /** One message of an agent. */
  linkMessageBytesMax: 64 * MiB,
  /** Bytes queued to one agent; past it the connection is closed. */
  linkQueueBytesMax: 4 * MiB,
  /** Agents that are connected at once; the next is refused. */
  linksMax: 1_024,
  /** What a proxy says to another one before the bytes of a connection. */
  preambleBytesMax: 1 * KiB,
  /** For that, in milliseconds. */
  preambleMs: 5_000,
  /** Clients of UDP ports at once; the one that was silent for longest makes room. */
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
  /** Leaves room for the number of a run within a name. */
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
