// The agent's intervals and delays. Tests override them with shorter ones.

import type { BackoffOptions } from '../src/lib/backoff.ts';
import { limits } from '../src/lib/limits.ts';
import { agentLimits } from './limits.ts';
import type { ReplicaTiming } from './replicas/replica.ts';

export interface AgentTiming extends ReplicaTiming {
  /** Before a replica that ended again, soon after its last start, is started once more. */
  readonly restartBackoff: BackoffOptions;
  /** Between two looks at processes that an earlier agent started, in milliseconds: nobody tells of their end. */
  readonly adoptedPollMs: number;
  /** Between two looks at processes that are being stopped, in milliseconds. */
  readonly stoppingPollMs: number;
  /** How long the last output of a process that ended may take into its log, in milliseconds. */
  readonly drainMs: number;
  /**
   * How long a fresh agent waits for its leader's word before it starts anything by itself, in milliseconds. Its
   * replicas may run elsewhere by now; but a machine that comes back without any peer must serve again, too.
   */
  readonly launchHoldMs: number;
  /** How long a replica waits for something before its status says so, in milliseconds. */
  readonly reportWaitMs: number;
  /** After so long without progress, a download, pull or build counts towards the deadline of its rollout again, in milliseconds. */
  readonly stallMs: number;
  /** See lease.ts: after the leader heard the node last, when its lease is over, and when guards kill. */
  readonly lease: { readonly overMs: number; readonly killMs: number };
  /** Between two tries to save what the node shall run, in milliseconds. */
  readonly saveRetryMs: number;
  /** Between two looks at the log files, in milliseconds. */
  readonly logPollMs: number;
  /** Between two measurements of what replicas use, in milliseconds. */
  readonly usageSampleMs: number;
  /** Between two looks at what is installed, in milliseconds. */
  readonly lookMs: number;
}

export const defaultTiming: AgentTiming = {
  aliveMs: 1_000,
  stableMs: 10_000,
  leaveMs: 1_000,
  restartBackoff: { baseMs: 1_000, maxMs: 60_000 },
  adoptedPollMs: 500,
  stoppingPollMs: 50,
  drainMs: 2_500,
  launchHoldMs: 15_000,
  reportWaitMs: 2_000,
  stallMs: 5_000,
  lease: { overMs: agentLimits.leaseMs, killMs: agentLimits.leaseKillMs },
  saveRetryMs: 1_000,
  logPollMs: 200,
  usageSampleMs: limits.usageSampleMs,
  lookMs: agentLimits.agentLookMs,
};
