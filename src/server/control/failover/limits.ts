// Timing and bounds of early failover.

import { assert } from '../../../lib/assert.ts';
import { limits } from '../../../lib/limits.ts';
import { probeIntervalMs } from '../../../model/network/machine-probe.ts';

export const failoverLimits = {
  /** Without a heartbeat for this long, a machine is probed. A false suspicion costs one connection. */
  suspectMs: limits.agentHeartbeatMs + 100,
  /** Attempts of the leader alone, and then of the leader and all other nodes. */
  leaderAttempts: 16,
  jointAttempts: 7,
  /** Machines that the leader probes at once. */
  suspectsMax: 8,
  survey: {
    everyMs: 5_000,
    /** Machines in one round. */
    machinesMax: 32,
    attempts: 5,
    /** Until the next probe of a machine that has responded, and of one that has not. */
    repeatMs: 300_000,
    retryMs: 15_000,
  },
} as const;

assert(
  (failoverLimits.leaderAttempts + failoverLimits.jointAttempts - 3) * probeIntervalMs >= 2_000,
  'a machine that freezes for 2 s gets three more attempts from each sender',
);
