// A stopped service keeps its replicas until those of its stopped dependents have ended, on any node. They are not waited for once
// their node is unreachable, or they should have been killed.

import type { Service } from '../../../model/objects.ts';
import { isReserving } from '../../../model/services/replica.ts';
import { dependentsOf, stopMsOf, stopOrderLimits } from '../../../model/services/stop-order.ts';
import { isStopped } from '../../../model/services/updates.ts';
import type { View } from '../../state/view.ts';

/** `wallMs`: milliseconds since 1970. */
export function awaitsDependents({ metadata }: Service, view: View, wallMs: number): boolean {
  const stopped = [...view.services.values()].filter(isStopped);
  return dependentsOf(metadata.name, stopped, (name) => view.services.get(name)).some((dependent) =>
    view.assignmentsOfService(dependent.metadata.name).some((one) => {
      if (!isReserving(one) || view.nodes.get(one.spec.node)?.status.state !== 'ready') return false;
      const limitMs =
        stopMsOf({ ...dependent.spec, stop: one.spec.workload.stop }) + stopOrderLimits.killedMs;
      // The time may be from a leader whose clock was ahead.
      return (
        one.spec.desired === 'running' || Math.abs(wallMs - Date.parse(one.metadata.updatedAt)) < limitMs
      );
    }),
  );
}
