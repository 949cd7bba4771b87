// Starts an isolated container only once the rules of its node cover it. Its assignment may arrive before the row that they come from.

import { failure, type ReplicaStep } from '../../replicas/step.ts';
import { untilReady } from '../proxy-step.ts';
import type { StrictIsolation } from './strict-isolation.ts';

export const isolationStep = (isolation: Pick<StrictIsolation, 'covers' | 'problem'>): ReplicaStep => ({
  name: 'isolation',
  async run({ replica: { assigned }, isWanted, waitFor }) {
    if (assigned.attachment === undefined || isolation.covers(assigned)) return undefined;
    await waitFor(
      'the rules of strict isolation',
      untilReady(() => isolation.covers(assigned), isWanted),
    );
    if (isolation.covers(assigned) || !isWanted()) return undefined;
    return failure(
      'SPAWN_FAILED',
      isolation.problem ?? 'its node has no rules for strict isolation: see `orion doctor` there',
    );
  },
});
