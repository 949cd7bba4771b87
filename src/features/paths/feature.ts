// Paths: keeps containers on the nodes that have what they mount, and starts new ones where their files are.

import { checkPaths, findFiles } from '../../protocol/agent/paths.ts';
import type { Feature } from '../../server/feature.ts';
import { developerDirectories, PathController } from './controller.ts';
import { HomeFinder } from './home-finder.ts';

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
    const finder = new HomeFinder({
      view: peer.view,
      ask: async (node, paths) =>
        (
          await agents.call(node, findFiles, {
            paths: [...paths],
            directories: developerDirectories(peer.view),
          })
        )?.ids,
      propose,
      nowMs: () => clock.monotonicMs(),
      onError: logError('failed to find the node with the files of a service'),
    });
    agents.onSession({ onStart: (node) => controller.onSession(node) });
    return { controllers: [controller, finder], ports: { waitForHome: (service) => finder.waitOf(service) } };
  },
} satisfies Feature;
