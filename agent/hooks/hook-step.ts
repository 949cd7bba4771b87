// Runs the `beforeStart` hook before the first start of a replica.

import type { Records } from '../replicas/records.ts';
import { failureIf, type ReplicaStep } from '../replicas/step.ts';
import type { Hooks } from './hooks.ts';

export const hookStep = (hooks: Hooks, records: Records): ReplicaStep => ({
  name: 'beforeStart',
  async run({ replica: { assigned }, ports, isWanted, waitFor }) {
    if (records.hasStarted(assigned.assignmentId)) return undefined;
    return failureIf(
      'HOOK_FAILED',
      await waitFor('its hook beforeStart', hooks.beforeStart({ assigned, ports }, isWanted)),
    );
  },
});
