// Places: the disks on which nodes keep volumes and copies, and the volumes that are held back there.

import { messageOf } from '../../lib/errors.ts';
import type { Feature } from '../../server/feature.ts';
import { PlaceController } from './controller.ts';
import { placeRoutes, placeSpec } from './routes.ts';

export const placeFeature = {
  spec: placeSpec,
  start: ({ peer, dispatcher, log }) => ({
    controllers: [
      new PlaceController({
        view: peer.view,
        states: dispatcher.volumes.states,
        propose: (term, command) => peer.proposeAsLeader(term, command),
        onError: (error) => log({ error: messageOf(error) }, 'failed to record the disks of a node'),
      }),
    ],
    routes: placeRoutes(dispatcher.volumes.states),
  }),
} satisfies Feature;
