// Replica steps for the log file.

import type { ReplicaStep } from '../replicas/step.ts';
import type { Logs } from './logs.ts';

/** Keeps the log of a removed replica for a while. */
export const logRetentionStep = (logs: Logs): ReplicaStep => ({
  name: 'log retention',
  teardown(assigned, cause) {
    if (cause === 'removed') logs.retire(assigned);
  },
});

/** Timestamps the output of earlier starts, which tells it apart from that of the next one. */
export const logMarkStep = (logs: Logs): ReplicaStep => ({
  name: 'log mark',
  run: ({ replica }) => void logs.poll(replica.assigned.assignmentId),
});
