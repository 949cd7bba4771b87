// All bounds of the product, each named with its unit. The relations between them are checked at start.
// (Bounds and time-outs of the Raft core are in raft/config.ts, since the core imports nothing.)

import { assert } from './assert.ts';

const KiB = 1024;
const MiB = 1024 * KiB;

export const limits = {
  /** One HTTP request body. */
  bodyBytesMax: 1 * MiB,
  /** A body up to this size, in characters, is read at once; a larger one on a thread of its own. */
  inlineBodyChars: 16 * KiB,
  /** Bodies that wait for that thread; the next is refused with BUSY. */
  bodiesMax: 16,
  /** That thread ends when it had nothing to do for this long, in milliseconds. */
  bodyThreadIdleMs: 60_000,
  /** Heap of that thread, in MiB. */
  bodyThreadMiBMax: 256,
  /** One encoded command: the data of one log entry. */
  commandBytesMax: 2 * MiB,
  /** The data of one setting. */
  settingBytesMax: 256 * KiB,
  /** One secret. */
  secretBytesMax: 64 * KiB,
  secretsMax: 1_000,
  /** For one request to a DNS provider, in milliseconds. */
  dnsProviderMs: 10_000,
  /** Between two requests to a DNS provider on average, in milliseconds. */
  dnsRequestMs: 250,
  /** So many go at once after a pause. */
  dnsBurst: 4,
  /** After this peer became the leader, until it writes the first record, in milliseconds: requests of the last leader have ended. */
  dnsTakeOverMs: 12_000,
  /** Between two looks whether somebody changed the records, in milliseconds. */
  dnsLookMs: 600_000,
  /** The same while the provider does not take the records of some host, in milliseconds. */
  dnsRefusedMs: 60_000,
  /** After a change of nodes or routes, until the records follow, in milliseconds: further changes come along. */
  dnsSettleMs: 1_000,
  /** After a failure at a DNS provider, until the next try, in milliseconds; twice as long after each further one. */
  dnsRetryMs: 5_000,
  dnsRetryMaxMs: 600_000,
  /** The longest pause that a DNS provider may ask for, in milliseconds. */
  dnsPauseMaxMs: 3_600_000,
  /** Of one answer of a DNS provider. */
  dnsResponseBytesMax: 4 * MiB,
  /** Records of a zone that the cluster keeps records in. */
  dnsZoneRecordsMax: 10_000,
  /** For hosts of routes. */
  certificatesMax: 1_000,
  /** Characters of a chain, and of a private key. */
  certificateTextMax: 64 * KiB,
  /** Orders of certificates at the same time. */
  ordersMax: 4,
  /** For one order, in milliseconds. */
  orderMs: 600_000,
  /** From the answer to a challenge until the authority is told to ask for it, in milliseconds: all nodes have it by then. */
  challengeSpreadMs: 1_500,
  /** A certificate of the cluster that no route needs is kept for, in milliseconds: authorities sign few for the same name. */
  unusedCertificateMs: 604_800_000,
  /** All secrets of one replica, sealed. */
  replicaSecretsBytesMax: 384 * KiB,
  /** Access tokens that are not revoked. */
  tokensMax: 1_000,
  /** Between two looks whether the tokens of open connections are still valid, in milliseconds. */
  tokenLookMs: 1_000,
  /** Life of the cookie and the ticket of a dashboard session, unless the page renews them, in milliseconds. */
  sessionIdleMs: 900_000,
  /** Life of such a session with renewals, in milliseconds. */
  sessionLifeMs: 86_400_000,
  /** Life of a login link, in milliseconds. */
  loginLinkMs: 300_000,
  /** Logouts and used links that the state records for one token; beyond that, its oldest sessions end. */
  endedSessionsMax: 100,
  /** Refused callers that wait for their answer at once; others get it without a wait, as RATE_LIMITED. */
  refusedWaitingMax: 100,
  /** Manifests in one request. */
  manifestDocumentsMax: 100,
  /** Values within one YAML document, each alias counted as what it stands for. */
  documentPartsMax: 400_000,
  /** Services in one request. */
  manifestServicesMax: 1_000,
  /** Routes in one request, and in the cluster. */
  routesMax: 500,
  /** What every node keeps of each route. */
  errorPageCharsMax: 16 * KiB,
  /** Replicas of one service. */
  replicasMax: 1_000,
  /** Problems listed in one answer. */
  issuesMax: 1_000,
  /** One environment variable of a workload, as `NAME=value`: Linux takes no longer string (MAX_ARG_STRLEN). */
  environmentBytesMax: 128 * KiB - 1,
  /** Replicas that one dry run plans. */
  dryRunReplicasMax: 1_000,
  /** Users' writes that are remembered at least, applied or refused; the oldest are forgotten first, a bundle at a time. */
  operationsMax: 100_000,
  /** Bytes of what is remembered of them, together (state/operations.ts); past it the oldest are forgotten, too. */
  operationsBytesMax: 128 * MiB,
  /** Operations on one page of the audit, unless more or fewer are asked for. */
  auditPage: 100,
  /** Operations that may be asked for on one page. */
  auditPageMax: 500,
  /** Remembered of the path of a write, in characters. */
  operationPathCharsMax: 256,
  /** Remembered of a User-Agent, in characters. */
  operationAgentCharsMax: 128,
  /** Remembered of why a write was refused, in characters. */
  operationMessageCharsMax: 1_024,
  /** Remembered of what one write changed; the rest is left out. */
  operationChangesMax: 1_000,
  /** What one replica runs, with all settings that it uses, as JSON. */
  workloadBytesMax: 1 * MiB,
  /** Commands that wait for their commit on one peer; the next is refused with BUSY. */
  proposalsMax: 4_096,
  /** Changes of members that wait for their end on one leader; the next is refused with BUSY. */
  memberChangesMax: 16,
  /** The origin of a member change, stored with it in the log: JSON, in characters. */
  memberNoteCharsMax: 4_096,
  /** Calls to the leader that wait for its answer on one follower; the next is refused. */
  callsMax: 64,
  /** Kept of a request's time for the commit, once a new member has answered or a body was read, in milliseconds. */
  commitReserveMs: 500,
  /** Linearizable reads that wait for their confirmation on one peer; the next is refused with BUSY. */
  readsMax: 8_192,
  /** Inputs that wait for the Raft driver; a message beyond it is dropped (Raft resends). */
  inputsMax: 16_384,
  /** How long a read or a write may take before it is answered, one way or another: 2 s, less the way back. */
  requestMs: 1_900,
  /** Between two looks for a leader while a request waits for one, in milliseconds. */
  leaderRetryMs: 100,
  /** Entries that are applied before everything else has its turn: a long backlog must not keep heartbeats waiting. */
  applyTurnEntries: 512,
  /** How long entries are applied before that, in milliseconds, and up to a portion more. */
  applyTurnMs: 20,
  /** Entries in one portion: they are applied without a look at the clock. */
  applyPortionEntries: 64,
  /** Between two ticks of the Raft core, in milliseconds. */
  tickMs: 20,
  /** With nothing but heartbeats for so long, the core ticks only with them, in milliseconds. */
  restAfterMs: 1_000,
  /** A process that stands still for this long says so, in milliseconds: half of the shortest election time-out. */
  stallMs: 250,
  /** A write to the log that takes this long makes a leader hand over, in milliseconds. */
  diskStallMs: 1_000,
  /** A write to the log that takes this long ends the peer, in milliseconds: it may never end. */
  diskGiveUpMs: 5_000,
  /** A switch to a received state that takes this long ends the peer, in milliseconds: all rows are read meanwhile. */
  installGiveUpMs: 600_000,
  /** Time for an orderly stop after a fatal error, in milliseconds; then the peer kills itself. */
  fatalStopMs: 3_000,
  /** Time for an orderly stop on request, in milliseconds; then the peer kills itself. Containers get 10 s. */
  stopMs: 8_000,
  /** How long a leader that stops waits for another peer to take over, in milliseconds. */
  handOverMs: 1_000,
  /** Between two checks for that, in milliseconds. */
  handOverLookMs: 10,
  /** How long a former leader that stops still refuses forwarded requests, in milliseconds. */
  handOverLingerMs: 100,
  /** One frame on a peer link, header excluded. */
  frameBytesMax: 8 * MiB,
  /** Bytes queued to one peer on its data connection; a message beyond it is dropped. */
  dataQueueBytesMax: 32 * MiB,
  /** Bytes queued to one peer on its control connection; a message beyond it is dropped. */
  controlQueueBytesMax: 8 * MiB,
  /** Bytes queued to one peer on its connection for snapshots; a message beyond it is dropped, and ends the transfer. */
  snapshotQueueBytesMax: 32 * MiB,
  /** Chunks of one snapshot on their way to one peer, sent and not yet taken. */
  snapshotWindowChunks: 8,
  /** Snapshots that a peer sends at once; a further one waits for its turn. */
  snapshotSendsMax: 2,
  /** Bytes of snapshots that a peer sends in a second, to all together: the rest of its time is for writes. */
  snapshotBytesPerSecond: 16 * MiB,
  /** Without a word for this long the other side of a snapshot's transfer is given up, in milliseconds. */
  snapshotSilenceMs: 30_000,
  /** How long a state that was sent is kept open for a receiver that comes back, in milliseconds. */
  snapshotKeepMs: 30_000,
  /** Addresses of a host name that are older are looked up again when they are used, in milliseconds. */
  addressFreshMs: 5_000,
  /** Host names whose addresses are kept; those looked up longest ago are forgotten first. */
  namesMax: 256,
  /** Host names that are looked up at the same time; a further one waits. */
  lookupsMax: 32,
  /** Between two lookups of a peer's own name, without which it cannot listen, in milliseconds. */
  lookupRetryMs: 1_000,
  /** A lookup that takes longer is given up, in milliseconds: resolvers of the system ask several servers several times. */
  lookupMs: 120_000,
  /** The process that looks names up ends when it had nothing to do for this long, in milliseconds. */
  lookupIdleMs: 30_000,
  /** Time from the start of a TCP connection until it and the others of its try make a link, in milliseconds. */
  dialMs: 2_000,
  /** Time from the start of a connection to a locked peer until its TLS handshake is over, in milliseconds. */
  handshakeMs: 5_000,
  /** Connections to one port whose handshake is not over; the next is dropped. */
  handshakesMax: 1_024,
  /** Those from one address. */
  handshakesPerClientMax: 512,
  /** Before the first try to reach a peer again, at most, in milliseconds; doubled with each failure. */
  dialBackoffBaseMs: 50,
  /** How long a peer waits for another that should dial it, before it dials itself, in milliseconds. */
  patientDialMs: 2_000,
  /** Addresses at which a peer may be, beside those that are known: the newest. */
  hintsMax: 2,
  /** Between two such hints for one peer, in milliseconds; others are ignored. */
  hintPauseMs: 1_000,
  /** Before any try to reach a peer again, at most, in milliseconds. */
  dialBackoffMaxMs: 1_000,
  /** A link that stood this long begins anew with the shortest back-off when it ends, in milliseconds. */
  linkStableMs: 5_000,
  /** Tries to find out whether a peer that ended its connections is dead. */
  probesMax: 4,
  /** Between two such tries, in milliseconds. */
  probePauseMs: 10,
  /** One such try, in milliseconds. */
  probeMs: 500,
  /** Between two pings on each connection of a link, in milliseconds. */
  linkPingMs: 1_000,
  /** Own pings in a row without a byte from the other side, after which a link is given up. */
  linkSilentPingsMax: 5,
  /** The same for one connection, while the others of its link are heard and offer detours. */
  detourSilentPingsMax: 15,
  /** Control messages in a row without an answer, after which a link may be stalled. */
  detourUnansweredMax: 3,
  /** How long a link looks for further stalls after one, in milliseconds. */
  detourAlertMs: 10_000,
  /** Between two receipts for the messages of a link during that time, in milliseconds. */
  detourTickMs: 50,
  /** Such ticks without a new receipt, after which messages take a detour. */
  detourAfterTicks: 3,
  /** Bytes of one connection that are on a detour at once; a larger message takes none. */
  detourBytesMax: 8 * KiB,
  /** Bytes of one connection that are kept for a detour; older messages take none. */
  detourKeptBytesMax: 128 * KiB,
  /** The pause of a leader in a rehearsal, in seconds. */
  pauseSecondsMax: 10,
  /** Connections that others opened to one peer; the next is dropped. */
  linkConnectionsMax: 128,
  /** Between two tries to send alarms over a link whose queue is full, in milliseconds. */
  alarmRetryMs: 500,
  /** One text in a handshake, in characters. */
  linkTextCharsMax: 1_024,
  /** Peers in one handshake: founders of a file or members of a genesis record. */
  linkMembersMax: 64,
  /** Runs of which a disk keeps the ids; a copy that was started more often since, unheard, can pass for the disk itself. */
  diskRunsMax: 8,
  /** Stores whose last run is remembered; the store that connected longest ago is forgotten first. */
  seenRunsMax: 256,
  /** Addresses that an agent tries beside the known ones while no peer answers: the newest. */
  agentPeersFoundMax: 8,
  /** From one search for peers by multicast to the next, at first, in milliseconds; doubled each time. */
  discoveryPauseMs: 1_000,
  /** The same, at most, in milliseconds. */
  discoveryPauseMaxMs: 60_000,
  /** Between two answers to those who search, in milliseconds: all of them hear each answer. */
  discoveryAnswerMs: 500,
  /** Datagrams read from one search to the next; others are dropped. */
  discoveryHeardMax: 1_000,
  /** Between two looks whether this machine still has the addresses at which its peer listens, in milliseconds. */
  ownAddressLookMs: 2_000,
  /** Between two changes of the configuration that only bring addresses up to date, in milliseconds. */
  readdressPauseMs: 5_000,
  /** Refusals remembered, each told only once; the oldest is forgotten first. */
  refusalsToldMax: 64,
  /** Reasons remembered for one such peer. */
  refusalReasonsMax: 8,
  /** One segment file of the log; a larger batch still stands in one segment. */
  segmentBytesMax: 16 * MiB,
  /** Bytes free on the disk of a log below which it takes no entries: what is left takes terms, votes and compaction. */
  diskFullBytes: 64 * MiB,
  /** Bytes free from which on it takes entries again. */
  diskRoomBytes: 96 * MiB,
  /** Between two looks whether the file that the log is written to is still in its place, in milliseconds; at a write. */
  logInPlaceMs: 1_000,
  /** Between two looks at the room on that disk, in milliseconds. */
  diskLookMs: 1_000,
  /** The newest entries of the log that are never cut off, for peers that were away for a while. */
  logKeepEntries: 10_000,
  /** At most as many of them as stand in this many bytes. */
  logKeepBytes: 16 * MiB,
  /** A log of more bytes keeps nothing for followers that are too slow: they get a snapshot. */
  logRetainBytesMax: 512 * MiB,
  /** A follower that was silent for longer than this has nothing kept for it, in milliseconds. */
  logRetainHeardMs: 60_000,
  /** The newest entries of the log, read into memory when a peer starts. */
  logTailBytesMax: 16 * MiB,
  /** Log bytes appended since the last state flush began that make the next one due: what a restart may have to apply again. */
  flushBytesMax: 8 * MiB,
  /** One part of a state on its way to another peer is closed by the row with which it gets this large. */
  snapshotChunkBytes: 256 * KiB,
  /** Processes in a row that may end while they read a state, before it is tried whether it is the state that ends them. */
  stateReadsMax: 3,
  /** Rows changed but not flushed; past it, new commands are refused with BUSY. */
  unflushedRowsMax: 200_000,
  /** Bytes of commands applied but not flushed; past it, new commands are refused with BUSY. */
  unflushedBytesMax: 64 * MiB,
  /** How long one flush may take before new commands are refused with BUSY, in milliseconds. */
  unflushedMs: 10_000,
  /** The longest that a changed row waits for its flush to begin, in milliseconds: what is written over until then is not written. */
  flushMs: 3_000,
  /** Peers compare their states at each index that this divides. */
  stateHashEvery: 1_000,
  /** Hashes of its state that are remembered of each peer. */
  stateHashesKept: 64,
  /** How long peers wait for further hashes after two different ones, in milliseconds. */
  stateHashGraceMs: 5_000,
  /** After a flush that found the disk full, until it is made again, in milliseconds. */
  flushRetryMs: 1_000,
  /** One frame of a backup: a chunk of rows, of which one may be as large as a row may be. */
  backupFrameBytesMax: 16 * MiB,
  /** Sessions of agents on one leader: of 1,000 nodes, each of which may connect again before its old connection is known to be dead. */
  agentSessionsMax: 2_000,
  /** One message of an agent. */
  agentMessageBytesMax: 4 * MiB,
  /** Changes of services, routes and certificates are collected for so long before all agents are told, in milliseconds. */
  networkCollectMs: 50,
  /** What the proxy of a node cannot serve: problems that its agent tells. */
  proxyProblemsMax: 8,
  /** Characters of each. */
  proxyProblemChars: 400,
  /** Between two commands that tell of the proxy of one node, in milliseconds. */
  proxyReportMs: 1_000,
  /** Given to a session that is being closed to close itself, in milliseconds. */
  agentCloseMs: 1_000,
  /** Bytes queued to one agent; past it the session is closed, and a new one starts from the whole set. */
  agentQueueBytesMax: 16 * MiB,
  /** All that one node is to run, as JSON: no more is placed there than one message tells its agent. */
  agentSetBytesMax: 15 * MiB,
  /** How long the leader serves agents before everything else has its turn, in milliseconds: after an election all come at once. */
  agentTurnMs: 5,
  /** How long a peer begins to serve new connections before everything else has its turn, in milliseconds. */
  acceptTurnMs: 5,
  /** How long it holds new connections back while each turn brings another one, in milliseconds. */
  acceptGatherMs: 250,
  /** Given to an agent to answer a ping when another one comes with its identity, in milliseconds. */
  agentPongMs: 1_000,
  /** From the opening of an agent's connection to its hello, in milliseconds. */
  agentHelloMs: 5_000,
  /** One report of an agent: its message has at most 4,096 characters. */
  agentStatusBytesMax: 32 * KiB,
  /** Reports of one agent in one command; those that come meanwhile are coalesced into the next. */
  agentReportsMax: 32,
  /** Between two heartbeats of an agent, in milliseconds. */
  agentHeartbeatMs: 1_000,
  /** Between two looks of an agent at what is installed on its machine, in milliseconds. */
  agentLookMs: 30_000,
  /** Between two measurements of what the replicas of a node use, in milliseconds. */
  usageSampleMs: 5_000,
  /** Measurements that are averaged into one value of the history. */
  usageStepSamples: 2,
  /** Values of the history of a replica or a node: 15 minutes. */
  usageStepsMax: 90,
  /** For an agent to answer with its history, in milliseconds. */
  usageAnswerMs: 1_500,
  /** Histories that one agent is asked for at once; a further request is answered as if it kept none. */
  usageRequestsMax: 32,
  /** A control group that nobody has used for so long after it was made belongs to no start, in milliseconds. */
  abandonedGroupMs: 60_000,
  /** Without a heartbeat for this long a node is unknown, in milliseconds. */
  nodeUnknownMs: 4_000,
  /** Without a heartbeat for this long a node is down, and its replicas run elsewhere, in milliseconds. */
  nodeDownMs: 10_000,
  /** Without a ready check, a replica whose port stays closed counts as ready so long after its start, in milliseconds. */
  closedPortMs: 10_000,
  /** After the leader heard a node last, its replicas with `onIsolation: stop` are asked to stop, in milliseconds. */
  leaseMs: 5_500,
  /** After the same moment, what is left of them is killed, in milliseconds. */
  leaseKillMs: 7_500,
  /** Planned commands that may wait for their commit, one for each new replica. A peer may apply all of them in one turn. */
  controlCommandsMax: 128,
  /** New replicas that share one entry of the log. */
  controlBatchMax: 16,
  /** Between two looks of the controllers at every service, whether or not it changed, in milliseconds. */
  controlResyncMs: 5_000,
  /** The first wait before a service whose command was refused is planned again, in milliseconds. */
  controlRetryMs: 50,
  /** The longest such wait, in milliseconds. */
  controlRetryMaxMs: 2_000,
  /** How long a service avoids a node on which a replica could not start for a reason of the node, in milliseconds. */
  nodeAvoidMs: 300_000,
  /** Nodes that one service avoids at once. A replica that failed on so many stays where it is. */
  nodesAvoidedMax: 8,
  /** Mounts of one binding, and its image volumes. */
  dataPathsMax: 256,
  /** Bindings of deleted services that a node remembers; the oldest are dropped. */
  leftDataMax: 100,
  /** Kept of the failure on such a node, in characters. */
  avoidedFailureChars: 256,
  /** How long the controllers plan before everything else has its turn, in milliseconds, and up to one service more. */
  controlTurnMs: 3,
  /** A new leader waits so long before it judges that a rollout is late, in milliseconds: agents have to find it first. */
  rolloutGraceMs: 15_000,
  /** Files of one service: its archive, uncompressed. */
  archiveBytesMax: 2 * 1024 * MiB,
  /** Files and links in it. */
  sourceFilesMax: 500_000,
  /** All archives on one peer. */
  archiveStoreBytesMax: 20 * 1024 * MiB,
  /** Bytes free on the disk of a peer that archives leave: far more than the log needs. */
  archiveFreeBytesMin: 512 * MiB,
  /** Written of an archive before it is synced, at least and at most: as much as the disk takes in a moment. */
  archiveWriteBytesMin: 512 * KiB,
  archiveWriteBytesMax: 4 * MiB,
  /** Read of an archive at once. */
  archiveReadBytes: 256 * KiB,
  /** Archives that arrive on one peer at once, and requests that wait to go on with one of them; the next is refused with BUSY. */
  archiveUploadsMax: 16,
  /** Archives that one peer sends at once; the next is refused with BUSY. */
  archiveReadsMax: 64,
  /** Bytes of archives that one peer sends in a second, to all together: the rest of its network is for the cluster. */
  archiveBytesPerSecond: 64 * MiB,
  /** Archives that a peer copies from others at once. */
  archiveFetchesMax: 2,
  /** Archives that wait for that; the next is refused with BUSY. */
  archivesWaitingMax: 10_000,
  /** A transfer of an archive that does not come forward for so long fails, in milliseconds. */
  archiveIdleMs: 60_000,
  /** After its last use, an archive that nothing names is removed, in milliseconds. */
  archiveUnusedMs: 3_600_000,
  /** The same where room is needed, in milliseconds: long enough for an apply to follow its upload. */
  archiveGraceMs: 600_000,
  /** Between two looks of a peer whether it has all archives, in milliseconds. */
  archiveLookMs: 1_000,
  /** Between two tries of a peer to copy an archive, in milliseconds. */
  archiveRetryMs: 5_000,
  /** A peer that lacks archives for so long raises an alarm, in milliseconds. */
  archiveAlarmMs: 30_000,
  /** Between two looks of a peer whether the file of an archive is still what it was, in milliseconds. */
  archiveVerifyMs: 86_400_000,
  /** Read for that in a second. */
  archiveVerifyBytesPerSecond: 16 * MiB,
  /** Revisions kept of one service. */
  revisionsMax: 10,
  /** Invitations to join the cluster that are open at once. */
  invitesMax: 100,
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
  /** Cross-signed CA certificates that are kept at level 2. From level 3 on, there is one for each rotation that a token outlives. */
  crossCertificatesMax: 4,
  /** Between two looks at the load of services that scale with it, in milliseconds. */
  scaleEveryMs: 10_000,
  /** Between two ticks of the controllers, in milliseconds. */
  controlTickMs: 250,
  /** From an agent's dial until its WebSocket is open, in milliseconds: a paused peer costs no more than this. */
  agentConnectMs: 1_000,
  /** From an agent's hello to its welcome, which waits for a commit, in milliseconds. */
  agentWelcomeMs: 3_000,
  /** For a leader to answer that the machine of an agent shuts down, in milliseconds: long enough for another one to be elected. */
  agentShutdownMs: 5_000,
  /** Without a message or a pong for this long an agent gives its leader up, in milliseconds; looked at with each heartbeat. */
  agentSilenceMs: 2_500,
  /** First wait after every peer was tried in vain, at most, in milliseconds; doubled with each such round. */
  agentRetryBaseMs: 100,
  /** The longest such wait while some peer answers, in milliseconds: an election is over soon. */
  agentRetryAnsweredMaxMs: 300,
  /** The longest such wait while no peer answers, in milliseconds. */
  agentRetryMaxMs: 2_000,
  /** Redirects that an agent follows at once; after them it asks the next peer. */
  agentRedirectsMax: 2,
  /** URLs of peers that an agent remembers. */
  agentPeersMax: 32,
  /** Characters that tell of the end of a replica, in one report. */
  agentReportChars: 4_096,
  /** Actions of one hook of a service. */
  hookActionsMax: 16,
  /** Runs of hooks of one service whose end is not known; beyond it the oldest is forgotten. */
  hookRunsMax: 8,
  /** Ends of such runs that an agent remembers. */
  hookEndsMax: 200,
  /** Characters of the answer of a hook, and of its last output, each. */
  hookReportChars: 2_048,
  /** What the engine keeps of the output of one container, in each of two files: the agent copies it to the log of the replica. */
  containerLogBytesMax: 10 * MiB,
  /** Until the engine has something to say of an image that it fetches, in milliseconds. */
  imageAnswerMs: 600_000,
  /** Between two notes of how much of an image has arrived, in milliseconds. */
  imageNoteMs: 5_000,
  /** How long the agent asks an engine that does not answer how a container ended, in milliseconds. */
  containerEndMs: 30_000,
  /** Moments of reading remembered for one log file; beyond it neighbours become one. */
  logMarksMax: 20_000,
  /** Bytes of a log file read at once. */
  logReadBytes: 64 * KiB,
  /** Bytes of one frame of a tunnel (src/protocol/agent/tunnel.ts). */
  tunnelFrameBytesMax: 128 * KiB,
  /** Bytes of a tunnel that wait on one peer for each side; beyond it the other side waits. */
  tunnelQueueBytesMax: 1 * MiB,
  /** Tunnels open at once through one leader, and to one agent; the next is refused. */
  tunnelsMax: 256,
  /** From the opening of a client's connection to its request, and from there to the connection of the agent, in milliseconds. */
  tunnelOpenMs: 10_000,
  /** Processes that a program left in the background may still write after its end, until they pause for so long, in milliseconds. */
  tunnelRestMs: 100,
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
  /** Lines that an agent looks at before it looks at its clock. */
  logScanLines: 250,
  /** How long one look at logs may take on an agent before everything else has its turn, in milliseconds. */
  logTurnMs: 10,
  /** For how long lines of a service wait for a node that has sent none yet, so that all are in the order of time, in milliseconds. */
  logMergeWaitMs: 3_000,
  /** One log line; the rest of a longer one is cut off. */
  logLineBytesMax: 16 * KiB,
  /** Lines of a process's own log that wait for a file or reader that takes none; further ones are dropped. */
  logWaitingBytesMax: 256 * KiB,
  /** Between two tries to write them, in milliseconds. */
  logRetryMs: 100,
  /** One log file of a replica; beyond it long lines are cut and the older half is given up. */
  logFileBytesMax: 10 * MiB,
  /** Bytes of a log file that has grown past its bound which are looked at to shorten it: a flood, or what came without an agent. */
  logScanBytesMax: 64 * MiB,
  /** How long a node keeps the log of a replica that was replaced or removed, in milliseconds: a week. */
  logPreviousMs: 7 * 24 * 3_600_000,
  /** All such logs of one node together; the oldest go first. */
  logPreviousBytesMax: 100 * MiB,
  /** Between two looks for such logs that are too old, in milliseconds. */
  logPruneMs: 3_600_000,
} as const;

/** Bounds of the files of services (`source`) on a node. */
export const sourceLimits = {
  /** Files and folders of one archive that an agent unpacks. */
  entriesMax: 500_000,
  /** Versions that are fetched, unpacked or built at the same time; others wait. */
  preparedMax: 4,
  /** For one build, in milliseconds. */
  buildMs: 1_800_000,
  /** Versions that no replica of the node uses; the one that was used longest ago goes first. */
  keptMax: 20,
  /** All of them together. */
  keptBytesMax: 2 * 1024 * MiB,
  /** Between two looks for versions to remove, in milliseconds. */
  pruneMs: 600_000,
  /** Left free on the disk for everything else, or a tenth of a smaller disk. */
  reserveBytes: 128 * MiB,
  /** Between two looks how much is free while files are prepared, in milliseconds. */
  roomLookMs: 500,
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

/** Bounds of the name server of a node. */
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

/** Bounds of the API towards its clients. */
export const servingLimits = {
  /** How long a client may take to send one request, in milliseconds. */
  requestReadMs: 10_000,
  /** How long it may take to send the head of one, in milliseconds. */
  headerReadMs: 5_000,
  /** Between two looks for clients that take longer, in milliseconds. */
  slowLookMs: 1_000,
  /** How long the direct path waits for a first request, or the rest of a body, before Node's server does, in milliseconds. */
  directWaitMs: 250,
  /** A client that takes nothing of its answer for this long is closed, in milliseconds. */
  responseStallMs: 12_000,
  /** A connection without a request for this long is closed, in milliseconds. */
  keepAliveMs: 72_000,
  /** The head of one HTTP request: its first line and its headers. */
  headerBytesMax: 16 * KiB,
  /** Headers of one HTTP request. */
  headersMax: 100,
  /** Connections to the API of one peer; the next is answered BUSY and closed, twice as many are dropped. */
  connectionsMax: 4_096,
  /** Connections of one client (an address) to one peer; the next is answered RATE_LIMITED and closed. */
  connectionsPerClientMax: 2_048,
  /** Requests of one client to one peer in a second. */
  requestsPerSecond: 100_000,
  /** Requests that a client which was quiet may send at once. */
  requestsBurst: 200_000,
  /** Bytes of large writes that one peer has on their way to the log; the next waits, and is refused with BUSY in the end. */
  largeWritesBytesMax: 1 * MiB,
  /** Answers without an end (watches, logs, backups) on one peer; the next is refused with BUSY. */
  streamsMax: 2_048,
  /** Those of one client; the next is refused with RATE_LIMITED. */
  streamsPerClientMax: 1_024,
  /** Terms in one selector of a list or a watch. */
  selectorTermsMax: 32,
  /** Bytes that wait for one watcher; until it has taken some, nothing is added to them. */
  watchQueueBytesMax: 1 * MiB,
  /** Events for a watcher that does not keep up are written in pieces of this size. */
  watchJoinBytes: 64 * KiB,
  /** A watcher whose queue was full for this long is cut off, in milliseconds. */
  watchStallMs: 8_000,
  /** How long a watcher that is cut off may still read its queue and the reason, in milliseconds. */
  watchCloseMs: 10_000,
  /** Bytes told to one watcher before others have their turn. */
  watchTurnBytes: 256 * KiB,
  /** Objects looked at for one watcher before others have their turn, whether or not it selects them. */
  watchTurnObjects: 500,
  /** How long watchers are served before everything else has its turn, in milliseconds. */
  watchTurnMs: 5,
  /** Bytes that wait for all watchers; beyond it something is added only where nothing waits. */
  watchWaitingBytesMax: 64 * MiB,
  /** Between two looks at how much that is, in milliseconds. */
  watchCountMs: 50,
  /** Bytes of texts of changes that are kept for selections with several watchers. */
  watchTextsBytesMax: 32 * MiB,
  /** Between two bookmarks for one watcher, in milliseconds. */
  watchBookmarkMs: 15_000,
  /** Between two of the leader's statistics, in milliseconds. */
  watchStatsMs: 1_000,
  /** A list is written in pieces of about this size, and others have their turn between two. */
  listPieceBytes: 64 * KiB,
  /** Objects looked at for one piece of a list. */
  listPieceObjects: 500,
  /** Bytes of the JSON of listed objects that are kept for further lists. */
  listKeptBytesMax: 16 * MiB,
  /** How long they are kept, in milliseconds. */
  listKeptMs: 10_000,
  /** Objects in one page of a list. */
  listLimitMax: 500,
  /** Addresses of clients that are remembered; beyond it those without a connection are forgotten. */
  clientsMax: 16_384,
  /** How long a peer that stops waits until its pending requests are answered, in milliseconds. */
  drainMs: 2_000,
} as const;

/** The same bounds with other values, for tests. */
export type ServingLimits = { readonly [Name in keyof typeof servingLimits]: number };

/** Bounds of plugins. All but the first hold for each plugin. */
export const pluginLimits = {
  pluginsMax: 16,
  /** Events that are sent and not acknowledged. */
  unacknowledgedMax: 64,
  /** Unanswered questions of the scheduler. */
  questionsMax: 8,
  lineCharsMax: 1_000_000,
  /** Read from each of its two outputs. */
  charsPerSecond: 1_000_000,
  /** Pause after a message, and after a request. */
  messageMs: 2,
  requestMs: 50,
  logLinesPerMinute: 100,
  logLineChars: 1_000,
  /** A process that makes no progress for this long is restarted. */
  stallMs: 60_000,
  /** From SIGTERM to SIGKILL. */
  graceMs: 1_000,
  /** The first and the longest delay of a restart. */
  restartMs: 1_000,
  restartMaxMs: 60_000,
  /** A process that has run for this long resets that delay. */
  stableMs: 10_000,
  /** Between two writes of its state and cursor. */
  reportMs: 1_000,
  /** Default time for an answer to the scheduler. */
  scoreSeconds: 2,
  scoresKeptMs: 5_000,
  /** For an answer of a webhook or a mail server. */
  notifyMs: 15_000,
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

/** Queues of messages. Apply enforces the first three bounds, so a change of them needs a new level. */
export const queueLimits = {
  /** Of one queue, dead letters included. */
  queueMax: { messages: 50_000, bytes: 32 * MiB },
  /** Of all queues together: every peer keeps them in memory. */
  totalMax: { messages: 100_000, bytes: 64 * MiB },
  queuesMax: 1_000,
  /** Deleted messages that the state remembers, so that a repeated push does not add them again. */
  tombstonesMax: 20_000,
  /** The data of one message, as JSON. */
  messageBytesMax: 64 * KiB,
  priorityMax: 1_000_000,
  retries: 4,
  retriesMax: 1_000,
  hideSeconds: 30,
  /** Of a visibility timeout or a delay. */
  timerSecondsMax: 43_200,
  waitSecondsMax: 60,
  reasonCharsMax: 256,
  /** Messages in a list, by default and at most. */
  listed: 100,
  listedMax: 1_000,
  /** Messages that one log entry changes, and the data that it adds. A single request may add more data. */
  batchMessagesMax: 500,
  batchBytesMax: 256 * KiB,
  /** While several clients write, a peer collects their steps for this long after each batch. */
  batchMs: 10,
  /** Steps that wait for their batch on one peer, and their data. */
  waitingStepsMax: 4_096,
  waitingBytesMax: 8 * MiB,
  /** Runs that one log entry creates from messages. */
  runsPerEntryMax: 8,
  /** For purging or requeueing a whole queue. */
  bulkMs: 60_000,
} as const;

assert(limits.settingBytesMax < limits.bodyBytesMax, 'a request holds the largest setting');
assert(limits.bodyBytesMax < limits.commandBytesMax, 'a command holds the largest request, normalised');
assert(limits.commandBytesMax * 2 <= limits.frameBytesMax, 'a frame holds the largest command with room');
assert(
  limits.snapshotChunkBytes + limits.commandBytesMax * 2 <= limits.frameBytesMax,
  'a frame holds the largest chunk of a snapshot with room',
);
assert(limits.frameBytesMax <= limits.controlQueueBytesMax, 'a queue holds the largest frame');
assert(
  limits.snapshotWindowChunks * (limits.snapshotChunkBytes + limits.commandBytesMax * 1.2) <
    limits.snapshotQueueBytesMax,
  'the queue of snapshots holds a whole window',
);
assert(
  limits.agentReportsMax * limits.agentStatusBytesMax < limits.commandBytesMax,
  'a command holds as many reports as it may',
);
assert(limits.dnsProviderMs < limits.dnsTakeOverMs, 'one leader at a time writes records');
assert(limits.settingBytesMax < limits.workloadBytesMax, 'a replica can use the largest setting');
assert(limits.workloadBytesMax < limits.commandBytesMax, 'a row is no larger than a command');
assert(limits.agentSetBytesMax < limits.agentQueueBytesMax, 'an agent can be told all that its node runs');
assert(limits.agentHeartbeatMs * 3 < limits.nodeUnknownMs, 'a node misses three heartbeats first');
assert(
  limits.agentPongMs < limits.agentWelcomeMs,
  'an agent that changed its connection waits for its welcome',
);
assert(limits.nodeUnknownMs < limits.nodeDownMs, 'a node is unknown before it is down');
assert(limits.agentSilenceMs * 2 < limits.leaseMs, 'a change of the leader stops no replica');
assert(limits.leaseMs < limits.leaseKillMs, 'replicas may stop in order');
assert(
  limits.leaseKillMs + 1_000 < limits.nodeDownMs,
  'what must not run twice is dead before it starts elsewhere',
);
const agentLateMs = limits.agentSilenceMs + limits.agentHeartbeatMs;
assert(agentLateMs < limits.nodeUnknownMs, 'agents of a leader that is gone are with the next in time');
assert(
  limits.logFileBytesMax * 4 <= limits.logScanBytesMax,
  'a log is looked at from end to end, unless it was a flood',
);
assert(limits.flushBytesMax * 4 <= limits.unflushedBytesMax, 'several flushes may wait');
assert(limits.flushRetryMs * 4 < limits.unflushedMs, 'a flush is tried again before commands are refused');
assert(limits.applyPortionEntries < limits.applyTurnEntries, 'a turn has portions');
assert(limits.tickMs * 10 < limits.stallMs, 'a stall is longer than late ticks');
assert(limits.tickMs * 10 < limits.diskStallMs, 'ticks tell how long a write takes');
assert(limits.diskFullBytes < limits.diskRoomBytes, 'a disk that gets room does not flap');
assert(limits.diskRoomBytes * 2 < limits.archiveFreeBytesMin, 'archives leave the log its room');
assert(limits.archiveBytesMax < limits.archiveStoreBytesMax, 'a peer has room for several archives');
assert(limits.archiveIdleMs < limits.archiveGraceMs, 'no upload is removed while it goes on');
assert(limits.diskGiveUpMs < limits.installGiveUpMs, 'a whole state takes longer than a write');
assert(limits.diskRoomBytes < sourceLimits.reserveBytes, 'files of services do not stop the log of a peer');
assert(limits.diskStallMs * 2 < limits.diskGiveUpMs, 'a leader hands over before its peer ends');
assert(limits.handOverMs + limits.diskGiveUpMs < limits.stopMs, 'a slow disk makes no stop a kill');
assert(limits.handOverLookMs < limits.handOverMs, 'whoever waits looks');
assert(limits.linkMembersMax < limits.seenRunsMax, 'every member is remembered');
assert(limits.diskRunsMax <= limits.linkMembersMax, 'a handshake holds the ids of all runs');
assert(limits.agentPeersMax <= limits.lookupsMax, 'a name that is not answered delays no other one');
assert(limits.handshakesPerClientMax * 2 <= limits.handshakesMax, 'one client does not keep all others out');
assert(limits.dialBackoffBaseMs <= limits.dialBackoffMaxMs, 'back-off grows');

assert(servingLimits.headerReadMs < servingLimits.requestReadMs, 'a head is read before its body');
assert(servingLimits.slowLookMs < servingLimits.headerReadMs, 'whoever is slow is seen');
assert(
  servingLimits.requestReadMs + servingLimits.slowLookMs < servingLimits.responseStallMs,
  'whoever stops within a request hears so before the silence ends the connection',
);
assert(limits.requestMs < servingLimits.drainMs, 'every request ends before a drain does');
assert(servingLimits.watchTurnBytes < servingLimits.watchQueueBytesMax, 'a queue holds what one turn adds');
assert(servingLimits.watchQueueBytesMax * 8 <= servingLimits.watchWaitingBytesMax, 'several may read slowly');
assert(servingLimits.watchStatsMs < servingLimits.watchStallMs, 'a watcher that stalls is seen');
assert(servingLimits.watchStallMs < servingLimits.responseStallMs, 'a watcher hears why it is cut off');
assert(limits.requestMs < servingLimits.responseStallMs, 'nobody is closed who waits for an answer');
assert(
  servingLimits.connectionsPerClientMax <= servingLimits.connectionsMax,
  'all clients have as much as one',
);
assert(servingLimits.streamsPerClientMax <= servingLimits.streamsMax, 'all clients have as much as one');
assert(servingLimits.streamsMax < servingLimits.connectionsMax, 'streams leave room for requests');
assert(servingLimits.connectionsMax * 2 < servingLimits.clientsMax, 'who is connected is remembered');

assert(limits.controlTickMs < eventLimits.everyMs, 'events are told as often as they may be');
assert(
  eventLimits.pendingMax * (eventLimits.messageChars * 4 + 1_024) < limits.commandBytesMax,
  'a command holds all events that wait',
);
assert(eventLimits.pendingMax <= eventLimits.keptMax, 'what one command records is kept');
assert(eventLimits.waitingProposalsMax < limits.proposalsMax, 'events give way before writes are refused');
assert(eventLimits.unflushedRowsMax < limits.unflushedRowsMax, 'events give way before writes are refused');

assert(
  limits.snapshotChunkBytes + recordLimits.bundleBytesMax + recordLimits.windowChangeBytesMax * 2 <=
    limits.frameBytesMax,
  'a frame holds the largest chunk of a snapshot with room',
);
assert(
  (recordLimits.windowChangeBytesMax + recordLimits.bundleBytesMax) * 8 <= recordLimits.windowBytesMax,
  'the window holds several changes',
);
assert(
  recordLimits.bundleRecordsMax * 100 <= recordLimits.windowChangesMax &&
    recordLimits.windowChangesMax <= limits.operationsMax,
  'what goes at once is little of what is kept',
);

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
