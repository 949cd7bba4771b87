// The commands that change queues.

import type { Fenced, LevelsOf } from '../../model/command.ts';
import type { QueueStep } from '../../model/jobs/queue-records.ts';

export type QueueCommand =
  /** Changes messages of queues, for many clients at once. */
  | { readonly kind: 'queue.batch'; readonly steps: readonly QueueStep[] }
  /** Starts runs for the first messages of a job's queues. Refused when it has no message, or no capacity. */
  | (Fenced & { readonly kind: 'job.consume'; readonly job: string });

export const queueLevels: LevelsOf<QueueCommand> = { 'queue.batch': 2, 'job.consume': 2 };
