// The rules by which the cluster stops a replica. A stopping assignment names one in `spec.stopCause`.

import { z } from 'zod';

export const stopCauseSchema = z
  .enum([
    /** A user deleted its service. */
    'deleted',
    /** Its service was stopped, scaled down or put to sleep, or no longer runs on its node. */
    'unwanted',
    /** Another replica of its index serves, or has returned with its node. */
    'replaced',
    /** Its successor cannot run next to it: they share data, a port or capacity, or the rollout's rules forbid it. */
    'stop-first',
    /** It does not serve: it has failed, or has not started and is placed again. */
    'not-serving',
    /** Its data is on another node. */
    'data-elsewhere',
    /** An operation or a failover of its volume. */
    'volume',
    /** Its app moves, and runs on one node at a time. */
    'app-moved',
    /** A service of higher priority needs its capacity. */
    'preempted',
    /** Its machine shuts down, or the deadline of a drain has passed. */
    'evicted',
  ])
  .describe('The rule by which it was asked to stop.');

export type StopCause = z.infer<typeof stopCauseSchema>;
