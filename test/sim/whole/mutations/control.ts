// Known bugs of the parts that decide about replicas and nodes: controllers, apply, and the gateway of the agents.

import type { Mutation } from '../../mutations/mutation.ts';

export const controlMutations: readonly Mutation[] = [
  {
    name: 'an old replica stops before its successor is healthy',
    source: 'S2 of src/server/control/services/rollout-steps.ts',
    file: 'src/server/control/services/rollout-steps.ts',
    edits: [
      {
        find: 'if (!rollout.isHealthy(slot.current)) moving.add(slot.index);',
        replace: "if (slot.current.status.state === 'pending') moving.add(slot.index);",
      },
    ],
  },
  {
    name: 'a replica of a recreated service starts beside the old ones',
    source: 'A8 of state/apply/assignment.ts',
    file: 'src/model/services/recreate.ts',
    edits: [{ find: 'if (!isRecreated(service)) {', replace: 'if (siblings.length > 0) {' }],
  },
  {
    name: 'replicas that are apart share a node',
    source: 'docs/reference/manifest/placement.md, `apart`',
    file: 'src/model/scheduling/fit.ts',
    edits: [
      {
        find: 'check: (service, _node, free) => service.spec.placement.apart !== true || !hasReplica(service, free),',
        replace: 'check: () => true,',
      },
    ],
  },
  {
    name: 'a node that returns starts a replica beside a leftover of its service',
    source: 'L2 of agent/replicas/launch-gate.ts; found in this project',
    file: 'agent/replicas/launch-gate.ts',
    edits: [{ find: 'filter(({ forgotten }) => forgotten);', replace: 'filter(() => false);' }],
  },
  {
    name: 'an agent learns of new peers only in its next session',
    source: 'S6 of src/server/dispatcher/session.ts; found in this project',
    file: 'src/server/dispatcher/dispatcher.ts',
    edits: [
      { find: 'else session.sendPeers(peers);', replace: 'else session.sendPeers(peers.slice(0, 1));' },
    ],
  },
  {
    name: 'a node is given up before its lease is over',
    source: 'I1 of agent/replicas/lease.ts',
    file: 'src/server/control/liveness.ts',
    edits: [
      { find: 'if (silentMs > limits.nodeDownMs)', replace: 'if (silentMs > limits.nodeUnknownMs + 1_000)' },
    ],
  },
  {
    name: 'a rollout waits for a time in the future that an earlier leader wrote',
    source: 'P6 of src/server/control/services/rollout-progress.ts; found in this project',
    file: 'src/server/control/services/rollout-progress.ts',
    edits: [{ find: 'if (timeMs <= seenMs) return timeMs;', replace: 'if (timeMs > 0) return timeMs;' }],
  },
];
