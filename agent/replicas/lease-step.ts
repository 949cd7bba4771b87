// Has the guard watch a replica with `onIsolation: stop` before its process exists (G3 of lease-guard.ts). The supervisor does the rest.

import type { Runtimes } from '../runtimes/runtimes.ts';
import type { Lease } from './lease.ts';
import type { ReplicaStep } from './step.ts';

export const leaseStep = (lease: Lease, runtimes: Runtimes): ReplicaStep => ({
  name: 'lease guard',
  run({ latest }) {
    const assigned = latest();
    if (assigned.onIsolation !== 'stop') return;
    lease.enforce(assigned, runtimes[assigned.workload.runtime].guardTarget(assigned, undefined));
  },
});
