// Saves the record of a replica before its start, so that no process ever runs without one.

import type { Records } from './records.ts';
import type { ReplicaStep } from './step.ts';

export const recordStep = (records: Records): ReplicaStep => ({
  name: 'record',
  run: ({ replica, ports }) => records.save({ format: 1, replica, ports }),
  teardown({ assignmentId }, cause) {
    if (cause === 'removed') records.remove(assignmentId);
  },
});
