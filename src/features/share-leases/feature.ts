// Share leases: keeps an app that writes to a share from running twice (schema.ts).

import { checkLease } from '../../protocol/agent/leases.ts';
import type { Feature } from '../../server/feature.ts';
import { ShareLeaseController } from './controller.ts';

export const shareLeaseFeature = {
  start: ({ peer, propose, agents, clock, logError }) => ({
    controllers: [
      new ShareLeaseController({
        view: peer.view,
        size: () => {
          const { peers } = peer.cluster();
          const voters = peers.filter(({ voter }) => voter).length;
          return { voters, peers: peers.length, nodes: peer.view.nodes.size };
        },
        isHeld: async (node, assignmentId) =>
          (await agents.call(node, checkLease, { assignmentId }))?.isHeld === true,
        propose,
        nowMs: () => clock.monotonicMs(),
        onError: logError('failed to record the lease of a replica with a share'),
      }),
    ],
  }),
} satisfies Feature;
