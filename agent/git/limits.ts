// Bounds of the agent's work for followed repositories. The timeouts of whole calls are in src/protocol/agent/git.ts.

import { limits } from '../../src/lib/limits.ts';

export const gitLimits = {
  /** Commits that are prepared at once. */
  preparationsMax: 2,
  /** Polls and status reports at once. Those that were slow the last time have as many slots of their own. */
  requestsMax: 4,
  slowMs: 10_000,
  slowKeysMax: 1_024,
  /** Git objects, files and archives of one commit. */
  workBytesMax: 3 * limits.archiveBytesMax,
  sizePollMs: 2_000,
  /** A connection ends after this long without data. */
  silenceSeconds: 60,
  connectSeconds: 15,
  /** One request to the API of a forge takes at most this long, and only this much of its response is read. */
  forgeMs: 30_000,
  forgeResponseBytesMax: 65_536,
  forgeRedirectsMax: 3,
  planMs: 5 * 60_000,
  plannerHeapMiB: 1_024,
  /** Leaves space for the rest of its message. */
  resultBytesMax: limits.agentMessageBytesMax - 1_024,
} as const;
