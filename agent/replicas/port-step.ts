// Reserves the ports of a replica. They stay reserved between retries.

import type { PortBook } from './ports.ts';
import { failure, type ReplicaStep } from './step.ts';

export const portStep = (ports: PortBook): ReplicaStep => ({
  name: 'ports',
  async run(launch) {
    const { assignmentId, workload } = launch.replica.assigned;
    const reserved = await ports.reserve({ assignmentId, wanted: workload.ports, held: launch.ports });
    if (reserved.kind === 'inUse') return failure('PORT_IN_USE', reserved.message);
    launch.ports = reserved.ports;
    return undefined;
  },
  teardown({ assignmentId }, cause) {
    if (cause === 'ended') ports.release(assignmentId);
  },
});
