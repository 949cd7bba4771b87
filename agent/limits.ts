// Bounds of the agent, each named with its unit.

import { assert } from '../src/lib/assert.ts';
import { KiB, MiB, limits } from '../src/lib/limits.ts';

export const agentLimits = {
  /** Addresses that an agent tries beside the known ones while no peer answers: the newest. */
  agentPeersFoundMax: 8,
  /** Between two looks of an agent at what is installed on its machine, in milliseconds. */
  agentLookMs: 30_000,
  /** A control group that nobody has used for so long after it was made belongs to no start, in milliseconds. */
  abandonedGroupMs: 60_000,
  /** After the leader heard a node last, its replicas with `onIsolation: stop` are asked to stop, in milliseconds. */
  leaseMs: 5_500,
  /** After the same moment, what is left of them is killed, in milliseconds. */
  leaseKillMs: 7_500,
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
  /** Ends of such runs that an agent remembers. */
  hookEndsMax: 200,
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
  /** Processes that a program left in the background may still write after its end, until they pause for so long, in milliseconds. */
  tunnelRestMs: 100,
  /** Lines that an agent looks at before it looks at its clock. */
  logScanLines: 250,
  /** How long one look at logs may take on an agent before everything else has its turn, in milliseconds. */
  logTurnMs: 10,
  /** One log line; the rest of a longer one is cut off. */
  logLineBytesMax: 16 * KiB,
  /** One log file of a replica; beyond it long lines are cut and the older half is given up. */
  logFileBytesMax: 10 * MiB,
  /** Bytes of a log file that has grown past its bound which are looked at to shorten it: a flood, or what came without an agent. */
  logScanBytesMax: 64 * MiB,
  /** Between two looks for such logs that are too old, in milliseconds. */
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
