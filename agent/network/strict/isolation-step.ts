// Starts a container only once its node has loaded the rules that it knows, and an isolated one only once these cover it.
// Its assignment may arrive before the row that they come from, and may change while it waits.

import { failure, type ReplicaStep } from '../../replicas/step.ts';
import { untilReady } from '../proxy-step.ts';
import type { StrictIsolation } from './strict-isolation.ts';

export const isolationStep = (
  isolation: Pick<StrictIsolation, 'covers' | 'problem' | 'verify'>,
): ReplicaStep => ({
  name: 'isolation',
  async run(launch) {
    const { latest, isWanted, waitFor } = launch;
    if (latest().workload.runtime !== 'container') return undefined;
    const isCovered = (): boolean => latest().attachment === undefined || isolation.covers(latest());
    await isolation.verify();
    if (!isCovered()) await waitFor('the rules of strict isolation', untilReady(isCovered, isWanted));
    const [{ replica }, { attachment }] = [launch, latest()];
    if (attachment !== replica.assigned.attachment)
      launch.replica = { ...replica, assigned: { ...replica.assigned, attachment } };
    if (isCovered() || !isWanted()) return undefined;
    return failure(
      'SPAWN_FAILED',
      isolation.problem ?? 'its node has no rules for strict isolation: see `orion doctor` there',
    );
  },
});
