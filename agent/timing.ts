// The agent's intervals and delays. Tests override them with shorter ones.

import type { BackoffOptions } from '../src/lib/backoff.ts';
import { limits } from '../src/lib/limits.ts';
import { agentLimits } from './limits.ts';
import type { FileTiming } from './llm/limits.ts';
import type { ReplicaTiming } from './replicas/replica.ts';

export interface AgentTiming extends ReplicaTiming {
  /** Delay before restarting a replica that failed again soon after its last start. */
  readonly restartBackoff: BackoffOptions;
  /** Interval for polling adopted processes, whose exit raises no event. */
  readonly adoptedPollMs: number;
  /** Interval for polling processes that are being stopped. */
  readonly stoppingPollMs: number;
  /** Timeout for the last output of an exited process to reach its log. */
  readonly drainMs: number;
  /**
   * How long a restarted agent waits for a leader before it starts replicas itself. They may run elsewhere by then, but a
   * machine that boots without any peer must still serve.
   */
  readonly launchHoldMs: number;
  /** How long a starting agent waits for a silent peer, which may have taken over. */
  readonly takeoverWaitMs: number;
  /** How long a replica waits before its status reports the wait. */
  readonly reportWaitMs: number;
  /** After this long without progress, a download, pull or build counts towards the rollout's deadline again. */
  readonly stallMs: number;
  /** From the last contact with the leader until the lease expires, and until guards kill. See lease.ts. */
  readonly lease: { readonly overMs: number; readonly killMs: number };
  /** Interval between attempts to save the node's assignments. */
  readonly saveRetryMs: number;
  /** Orders about volumes follow their assignments at once. A replica whose directory is not there waits this long for them. */
  readonly volumeOrdersMs: number;
  /** Interval for polling log files. */
  readonly logPollMs: number;
  /** Interval between samples of the replicas' resource usage. */
  readonly usageSampleMs: number;
  /** Interval between scans of the installed software. */
  readonly lookMs: number;
  /** Delay of the search for unused images after a change of the replicas, and its interval otherwise. */
  readonly imageCleanup: { readonly soonMs: number; readonly everyMs: number };
  readonly files: FileTiming;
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
  takeoverWaitMs: 1_500,
  reportWaitMs: 2_000,
  stallMs: 5_000,
  lease: { overMs: agentLimits.leaseMs, killMs: agentLimits.leaseKillMs },
  saveRetryMs: 1_000,
  volumeOrdersMs: 5_000,
  logPollMs: 200,
  usageSampleMs: limits.usageSampleMs,
  lookMs: agentLimits.inventoryScanMs,
  imageCleanup: { soonMs: 10_000, everyMs: 600_000 },
  files: { retryMs: 1_000, sweepMs: 20_000 },
};
