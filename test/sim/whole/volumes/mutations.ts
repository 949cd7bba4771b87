// Known bugs that the simulation of volumes must find.

import type { Mutation } from '../../mutations/mutation.ts';

export const volumeMutations: readonly Mutation[] = [
  {
    name: 'a move does not wait for the end of a replica that was asked to stop',
    source: 'X3 of src/model/volumes/operations.ts',
    file: 'src/model/volumes/operations.ts',
    edits: [
      { find: 'isReserving(one) && (isInPlace', replace: "one.spec.desired === 'running' && (isInPlace" },
    ],
  },
  {
    name: 'a move takes its first copy for the last one',
    source: 'S2 of src/features/volumes/control/operation-steps.ts',
    file: 'src/features/volumes/control/operation-steps.ts',
    edits: [{ find: ' && step === running.step', replace: '' }],
  },
  {
    name: 'the copies of an earlier epoch are discarded as soon as the new owner has the data',
    source: 'D1 of src/features/volumes/control/orders.ts',
    file: 'src/features/volumes/control/orders.ts',
    edits: [
      { find: '(holders.includes(node) && isCopied(volume)) || ', replace: '' },
      { find: '(isReplaced || !isCopied(volume))', replace: 'copy.epoch < status.epoch' },
    ],
  },
  {
    name: 'the lease of a node outlasts the time after which its volumes fail over',
    source: 'A3 of src/features/volumes/control/failover.ts',
    file: 'agent/limits.ts',
    edits: [
      { find: 'leaseMs: 5_500', replace: 'leaseMs: 15_500' },
      { find: 'leaseKillMs: 7_500', replace: 'leaseKillMs: 17_500' },
      { find: 'agentLimits.leaseKillMs + 1_000 < limits.nodeDownMs', replace: 'true' },
    ],
  },
  {
    name: 'a failover takes the oldest copy',
    source: 'A5 of src/features/volumes/control/failover.ts',
    file: 'src/features/volumes/control/candidates.ts',
    edits: [{ find: 'sum + Math.sign(', replace: 'sum - Math.sign(' }],
  },
  {
    name: 'an owner that was rolled back overwrites the newer copy',
    source: 'src/model/volumes/lineage.ts',
    file: 'src/model/volumes/lineage.ts',
    edits: [{ find: ' && copy.number > owner.follows', replace: ' && false' }],
  },
  {
    name: 'a holder does not keep a copy that the new epoch does not continue',
    source: 'agent/volumes/copier/succession.ts',
    file: 'agent/volumes/copier/succession.ts',
    edits: [{ find: '  epoch < next.epoch && ', replace: '  false && ' }],
  },
  {
    name: 'the age of a copy is computed from the date of its owner',
    source: 'T1 of src/features/volumes/control/report-times.ts',
    file: 'src/features/volumes/control/report-times.ts',
    edits: [{ find: 'timeOf(copyTime.atMs + this.#baseMs)', replace: 'time' }],
  },
];

/** Known bugs that the story of leases must find. */
export const leaseMutations: readonly Mutation[] = [
  {
    name: 'a successor does not wait for the lease',
    source: 'A14 of src/server/state/apply/assignment.ts',
    file: 'src/server/state/lease-successors.ts',
    edits: [{ find: 'name === target', replace: 'true' }],
  },
  {
    name: 'a shortened lease counts before its node has acknowledged it',
    source: 'F5 of src/features/volumes/apply-fence.ts',
    file: 'src/model/services/leases.ts',
    edits: [{ find: 'spec.formerLeaseSeconds ?? 0', replace: '0' }],
  },
  {
    name: 'a removed node takes its open leases with it',
    source: 'N10 of src/server/state/apply/node.ts',
    file: 'src/server/state/apply/node.ts',
    edits: [{ find: '=== true && leases.length === 0', replace: '=== true' }],
  },
  {
    name: 'the guard kills after the end of the lease',
    source: 'I2 of agent/replicas/lease.ts',
    file: 'agent/replicas/lease-stages.ts',
    edits: [{ find: 'ended: 0.96', replace: 'ended: 1.2' }],
  },
];
