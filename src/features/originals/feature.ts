// Originals: notices when the containers that an adoption of release 0.5.0 has left run again.

import { findOriginals } from '../../protocol/agent/originals.ts';
import type { Feature } from '../../server/feature.ts';
import { OriginalController } from './controller.ts';

export const originalFeature = {
  start: ({ peer, propose, agents, clock, logError }) => ({
    controllers: [
      new OriginalController({
        view: peer.view,
        ask: async (node, apps) => (await agents.call(node, findOriginals, { apps }))?.running,
        propose,
        nowMs: () => clock.monotonicMs(),
        onError: logError('failed to record the original containers of a node'),
      }),
    ],
  }),
} satisfies Feature;
