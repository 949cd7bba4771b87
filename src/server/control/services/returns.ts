// Ends the overlap of a replica that has returned with its node, and its replacement (src/server/state/apply/returning.ts).
// N1. Nothing is decided before the returned replica has reported whether it serves.
// N2. The first of the two that serves stays. A replacement that has crashed before counts only if the other does not serve.
// N3. A replacement that fails or is overdue stops, unless the returned replica has to leave its node anyway.
//
// The returned replica always stops if its data has been taken over, if it has `onIsolation: stop`, or during a rollout or drain. A
// stopping replica keeps its ports, GPUs and reservations until its agent confirms the stop or the node is down.

import type { Assignment, Service } from '../../../model/objects.ts';
import { isLive, isServing, isWorking } from '../../../model/services/replica.ts';
import type { View } from '../../state/view.ts';
import { type StopCommand, stopping } from '../plan.ts';
import { isMisplaced } from './relocation.ts';
import { isStuck } from './slots.ts';

/** Whether a returned replica has yet to report whether it serves (N1). */
export const awaitsReport = (assignments: readonly Assignment[], { nodes }: View): boolean =>
  assignments.some(
    (one) =>
      one.status.state === 'starting' &&
      one.status.sequence === 0 &&
      isLive(one) &&
      nodes.get(one.spec.node)?.status.state === 'ready',
  );

export function endOverlaps(service: Service, assignments: readonly Assignment[], view: View): StopCommand[] {
  return assignments
    .filter(({ spec }) => spec.tentative === true)
    .flatMap((replacement) => {
      const returned = view.assignments.get(replacement.spec.replaces ?? '');
      if (returned === undefined) return [];
      if (isWorking(replacement, view.nodes.get(replacement.spec.node)))
        return stopping(returned, service, 'replaced'); // N2
      if (isMisplaced(service, returned, view)) return [];
      if (isServing(returned, view.nodes.get(returned.spec.node)))
        return stopping(replacement, service, 'replaced'); // N2
      return isStuck(replacement) ? stopping(replacement, service, 'not-serving') : []; // N3
    });
}
