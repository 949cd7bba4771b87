// Deletes the saved health of a removed replica.

import type { ReplicaStep } from '../replicas/step.ts';
import type { HealthFiles } from './health-files.ts';

export const healthStep = (files: HealthFiles): ReplicaStep => ({
  name: 'health',
  teardown({ assignmentId }, cause) {
    if (cause === 'removed') files.remove(assignmentId);
  },
});
