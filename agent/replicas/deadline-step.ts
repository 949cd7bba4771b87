// Fails a job attempt that has missed its `startWithinSeconds`.

import { lateness } from './attempt.ts';
import { failureIf, type ReplicaStep } from './step.ts';

export const deadlineStep: ReplicaStep = {
  name: 'deadline',
  run: ({ replica }) => failureIf('TOO_LATE', lateness(replica.assigned.workload, Date.now())),
};
