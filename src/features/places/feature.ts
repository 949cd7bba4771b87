// Places: the disks on which nodes keep volumes and copies, and the volumes that are held back there.

import type { Feature } from '../../server/feature.ts';
import { volumeFeedOf } from '../volumes/feed.ts';
import { PlaceController } from './controller.ts';
import { placeRoutes, placeSpec } from './routes.ts';

export const placeFeature = {
  spec: placeSpec,
  start: (host) => {
    const { peer, propose, logError } = host;
    const { states } = volumeFeedOf(host);
    host.usage.readDisksFrom((node) => states.current.get(node)?.space);
    const controller = new PlaceController({
      view: peer.view,
      states,
      propose,
      onError: logError('failed to record the disks of a node'),
    });
    return { controllers: [controller], routes: placeRoutes(states) };
  },
} satisfies Feature;
