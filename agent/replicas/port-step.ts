// Reserves the ports of a replica. They stay reserved between retries.

import type { KeptContainers } from '../runtimes/containers/kept.ts';
import type { PortBook } from './ports.ts';
import { failure, type ReplicaStep } from './step.ts';

export const portStep = (ports: PortBook, kept: Pick<KeptContainers, 'nextOf'>): ReplicaStep => ({
  name: 'ports',
  async run(launch) {
    const { assignmentId, workload } = launch.replica.assigned;
    const held = kept.nextOf(launch.replica.assigned)?.container?.ports ?? launch.ports;
    const reserved = await ports.reserve({ assignmentId, wanted: workload.ports, held });
    if (reserved.kind === 'inUse') return failure('PORT_IN_USE', reserved.message);
    launch.ports = reserved.ports;
    return undefined;
  },
  teardown({ assignmentId }, cause) {
    if (cause === 'ended') ports.release(assignmentId);
  },
});
