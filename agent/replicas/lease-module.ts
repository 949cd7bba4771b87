// Confirms that a replica runs only on its lease. The supervisor must know that, since it informs the guard, and so must the saved
// assignments, from which the next agent would start the replica.

import { checkLease } from '../../src/protocol/agent/leases.ts';
import type { AgentModule } from '../module.ts';
import { hasProc } from '../runtimes/process/process-table.ts';

export const leaseModule: AgentModule = ({ serve, desired, assigned }) => {
  serve(checkLease, ({ assignmentId }) => {
    const isLeased = [desired.set ?? [], assigned()].every((replicas) =>
      replicas.some((one) => one.assignmentId === assignmentId && one.onIsolation === 'stop'),
    );
    return { isHeld: isLeased && desired.unsaved === undefined && hasProc }; // Guards need /proc.
  });
};
