// Paths: keeps containers on the nodes that have what they mount.

import { checkPaths } from '../../protocol/agent/paths.ts';
import type { Feature } from '../../server/feature.ts';
import { PathController } from './controller.ts';

export const pathFeature = {
  start: ({ peer, propose, agents, clock, logError }) => {
    const controller = new PathController({
      view: peer.view,
      isConnected: (node) => agents.isConnected(node),
      ask: async (node, request) => (await agents.call(node, checkPaths, request))?.states,
      propose,
      nowMs: () => clock.monotonicMs(),
      onError: logError('failed to record the paths of nodes'),
    });
    agents.onSession({ onStart: (node) => controller.onSession(node) });
    return { controllers: [controller] };
  },
} satisfies Feature;
