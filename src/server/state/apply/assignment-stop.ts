// Asks a replica to stop (A3 of assignment.ts).

import type { Assignment } from '../../../model/objects.ts';
import { isReserving, isTrial } from '../../../model/services/replica.ts';
import type { StopCause } from '../../../model/services/stop-cause.ts';
import type { Overlay } from '../overlay.ts';
import { withdrawn } from './succession.ts';

/** A3. If nothing can run any more, or no agent is left to report, the row is deleted immediately. */
export function askToStop(overlay: Overlay, assignment: Assignment, cause: StopCause | undefined): void {
  if (isTrial(assignment)) return overlay.delete(assignment); // T2 of trials.ts
  const { state } = assignment.status;
  const alone = withdrawn(overlay, assignment);
  const hasStopped = state === 'lost' || state === 'exited' || state === 'failed';
  if (hasStopped && !mayRunAgain(assignment)) overlay.delete(assignment);
  else {
    const { readySince: _readySince, ...status } = assignment.status;
    const stopCause = alone.spec.stopCause ?? cause;
    overlay.put('assignment', {
      ...alone,
      spec: { ...alone.spec, desired: 'stopped', ...(stopCause !== undefined && { stopCause }) },
      status: { ...status, ...(status.ready === true && { ready: false }) },
    });
  }
}

/** A3. Whether the agent may have started the replica since its last report. */
export const mayRunAgain = (assignment: Assignment): boolean => isReserving(assignment);
