// Apps: whether each survives the loss of a machine. It has no state and no controller, and works only on request.

import { findImages } from '../../protocol/agent/images.ts';
import { type Feature, sharedPart } from '../../server/feature.ts';
import { volumeFeedOf } from '../volumes/feed.ts';
import { imageFinder } from './control/local-images.ts';
import { mountedShares } from './mounted-shares.ts';
import { type AppParts, appPorts, appRoutes, appSpec } from './routes.ts';

export const appPartsOf = sharedPart((host): AppParts => {
  const { peer, agents, usage } = host;
  const find = imageFinder(peer.view, (node, images) => agents.call(node, findImages, { images }));
  return {
    view: peer.view,
    states: volumeFeedOf(host).states,
    memory: usage.memory,
    spareBytesOf: (node: string) => usage.spareBytesOf(node),
    findShares: () => mountedShares(peer.view, agents),
    findImages: (app?: string) => {
      host.ports().recheckImages();
      return find(app);
    },
  };
});

export const appFeature = {
  spec: appSpec,
  start: (host) => ({ routes: appRoutes(appPartsOf(host)), ports: appPorts(appPartsOf(host)) }),
} satisfies Feature;
