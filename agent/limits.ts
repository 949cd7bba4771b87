// Bounds of the agent, each named with its unit.

import { assert } from '../src/lib/assert.ts';
import { KiB, MiB, limits } from '../src/lib/limits.ts';

export const agentLimits = {
  /** Series in each range of the usage graphs; a service has up to three. The least recently written one is dropped. */
  usageSeriesMax: 2_048,
  /** Discovered addresses that an agent also tries while no peer responds. The newest are kept. */
  agentPeersFoundMax: 8,
  /** Interval between scans of the software installed on the machine. */
  inventoryScanMs: 30_000,
  /** Interval between checks of the route, rules and hosts file that the names of services need. */
  namesVerifyMs: 30_000,
  /** Interval between checks of the firewall rules and the data paths of containers. */
  dataPathCheckMs: 10_000,
  /** The datagrams of one probe of the way to another node, the wait for each, and the probes that follow a change while one fails. */
  wayProbes: 4,
  wayProbeMs: 250,
  wayProbesEarly: 8,
  /** The probes in a row that must fail before a way counts as closed, which resets the connections that take it. */
  wayFailuresMax: 4,
  /** How long the report that a container is ready waits for the rules of its ports. */
  carriedWaitMs: 5_000,
  /** How long the previous node of a container still gets the packets of its connections. */
  portHandoverMs: 30_000,
  /** Interval between scans for the ports of a container on the node's network, while it is this young. */
  listenerScanMs: 1_000,
  youngListenerMs: 60_000,
  /** How long a socket with an ephemeral port must exist to count as a server. Searches for devices wait for up to 10 s. */
  listenerSettleMs: 15_000,
  /** The connections that strict isolation remembers to have refused, for how long, and how many of them a replica names. */
  refusalsMax: 1_024,
  refusalSeconds: 3_600,
  refusalWarningsMax: 3,
  /** Apps whose networks are probed at once. Each probe is a process. */
  appProbesMax: 3,
  /** How long the firewall must stay unchanged before the rules of the engine are restored. */
  firewallSettleMs: 1_000,
  /** Size of the list of the machine's firewall rules or interfaces. */
  networkListBytesMax: 16 * MiB,
  /** The size of the reserve in the agent's directory. */
  reserveBytes: 8 * 1024 ** 2,
  /** Timeout of `ip` and `nft`. */
  namesCommandMs: 20_000,
  /** A container that has made its hosts file larger gets no further names. */
  hostsFileBytesMax: 4 * MiB,
  /** Containers that start at once. */
  containerStartsMax: 4,
  /** A start that takes longer no longer counts towards these. */
  startTurnMs: 10_000,
  /** After a boot, the network of an app is kept this long without a container. */
  bootNetworkMs: 60_000,
  /** An unused cgroup of this age belongs to no start. */
  abandonedGroupMs: 60_000,
  /** From the leader's last contact with a node until its replicas with `onIsolation: stop` are asked to stop. */
  leaseMs: 5_500,
  /** From the same moment until they are killed. */
  leaseKillMs: 7_500,
  /** Timeout from the hello to the welcome, which waits for a commit. */
  agentWelcomeMs: 3_000,
  /** Timeout for a leader to acknowledge a shutdown. Long enough for an election. */
  agentShutdownMs: 5_000,
  /** How long a shutdown waits for a replica that is stuck in its start, or has survived SIGKILL. */
  stuckReplicaMs: 80_000,
  /** The last copy of a shutdown. It ends `untilMs` after the shutdown began, within the 15 minutes of the systemd unit. */
  lastCopy: { minMs: 3_000, maxMs: 60_000, untilMs: 890_000 },
  /** An agent drops a leader that sends no message or pong for this long. Checked at each heartbeat. */
  agentSilenceMs: 2_500,
  /** After this much silence, which is one missed pong, it asks the other peers whether the leader has changed. */
  leaderSearchMs: 1_500,
  /** Interval between checks of the route to the leader. */
  ownRouteCheckMs: 5_000,
  /** Maximum first wait after all peers have failed. It doubles with each round. */
  agentRetryBaseMs: 100,
  /** Maximum wait while some peer responds. Short, because elections are quick. */
  agentRetryAnsweredMaxMs: 300,
  /** Maximum wait while no peer responds. */
  agentRetryMaxMs: 2_000,
  /** Redirects that an agent follows in a row before it tries the next peer. */
  agentRedirectsMax: 2,
  /** URLs of peers that an agent remembers. */
  agentPeersMax: 32,
  /** Length of the message about a replica's end, per report. */
  agentReportChars: 4_096,
  /** Results of hook runs that an agent remembers. */
  hookEndsMax: 200,
  /** Size of each of the engine's two log files per container. The agent copies them to the replica's log. */
  containerLogBytesMax: 10 * MiB,
  /** Timeout for the engine to report anything about an image pull. */
  imageAnswerMs: 600_000,
  /** Interval between progress notes of an image pull. */
  imageNoteMs: 5_000,
  /** A replica that restarts pulls its tag again only after this time, so that a crash loop does not use up a registry's quota. */
  imageRepullMs: 3_600_000,
  /** How long the agent keeps asking an unresponsive engine for a container's exit status. */
  containerEndMs: 30_000,
  /** Networks whose addresses the agent remembers. It forgets the one that has been unchanged for longest. */
  addressNetworksMax: 256,
  /** Addresses that it keeps for the replicas on one network. Beyond that, the oldest unused one is given away. */
  addressLeasesMax: 2_048,
  /** Timestamps kept per log file. Beyond this, adjacent ones are merged. */
  logMarksMax: 20_000,
  /** A chunk of a log stream ends with the line that reaches this size. */
  logChunkBytes: 128 * KiB,
  /** Bytes of a log file read at once. */
  logReadBytes: 64 * KiB,
  /** After a program exits, output from its background processes is forwarded until they pause for this long. */
  tunnelRestMs: 100,
  /** Lines scanned between checks of the clock. */
  logScanLines: 250,
  /** How long log processing may run before it yields to the event loop. */
  logTurnMs: 10,
  /** Longer log lines are truncated. */
  logLineBytesMax: 16 * KiB,
  /** Size of a replica's log file. Beyond it, long lines are truncated and the older half is dropped. */
  logFileBytesMax: 10 * MiB,
  /** Bytes scanned to shorten an oversized log file, such as after a flood or while no agent ran. */
  logScanBytesMax: 64 * MiB,
  /** Interval between checks for expired logs. */
  logPruneMs: 3_600_000,
} as const;

assert(agentLimits.agentSilenceMs * 2 < agentLimits.leaseMs, 'a change of the leader stops no replica');
assert(agentLimits.leaseMs < agentLimits.leaseKillMs, 'replicas may stop in order');
assert(
  agentLimits.leaseKillMs + 1_000 < limits.nodeDownMs,
  'what must not run twice is dead before it starts elsewhere',
);
assert(
  agentLimits.agentSilenceMs + limits.agentHeartbeatMs < limits.nodeUnknownMs,
  'agents of a leader that is gone are with the next in time',
);
assert(
  agentLimits.logFileBytesMax * 4 <= agentLimits.logScanBytesMax,
  'a log is looked at from end to end, unless it was a flood',
);
