// Bounds of queues, each named with its unit.

import { KiB, MiB } from '../../lib/limits.ts';
import { messageLimits } from '../../model/jobs/queue-records.ts';

/** Queues of messages. Apply enforces the first three bounds, so a change of them needs a new level. */
export const queueLimits = {
  /** Of one queue, dead letters included. */
  queueMax: { messages: 50_000, bytes: 32 * MiB },
  /** Of all queues together: every peer keeps them in memory. */
  totalMax: { messages: 100_000, bytes: 64 * MiB },
  queuesMax: 1_000,
  ...messageLimits,
  /** The data of one message, as JSON. */
  messageBytesMax: 64 * KiB,
  priorityMax: 1_000_000,
  retries: 4,
  retriesMax: 1_000,
  hideSeconds: 30,
  /** Of a visibility timeout or a delay. */
  timerSecondsMax: 43_200,
  waitSecondsMax: 60,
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
} as const;
