// Starts the guard that kills a replica with `onIsolation: stop` when the node's lease expires (lease.ts).

import type { Runtimes } from '../runtimes/runtimes.ts';
import type { Lease } from './lease.ts';
import type { ReplicaStep } from './step.ts';

export const leaseStep = (lease: Lease, runtimes: Runtimes): ReplicaStep => ({
  name: 'lease guard',
  run({ latest }) {
    const assigned = latest();
    if (assigned.onIsolation !== 'stop') return;
    lease.publish();
    runtimes[assigned.workload.runtime].guard(assigned, undefined);
  },
  teardown(assigned, cause) {
    if (cause === 'startFailed' && assigned.onIsolation === 'stop')
      runtimes[assigned.workload.runtime].endGuard(assigned, undefined);
  },
});
