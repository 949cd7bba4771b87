// The leadership of witnesses (src/model/scheduling/witness.ts).

import { ownOrigin } from '../../model/own-origin.ts';
import { isWitnessNamed } from '../../model/scheduling/witness.ts';
import type { Feature } from '../../server/feature.ts';
import { WitnessHandOver } from './hand-over.ts';

export const witnessFeature = {
  start: ({ id, peer, clock, logError }) => ({
    controllers: [
      new WitnessHandOver({
        isWitness: () => isWitnessNamed(peer.view, id),
        cluster: () => peer.cluster(),
        transfer: (to) => peer.transferLeadership(to, ownOrigin(id, '/api/cluster/transfer')),
        nowMs: () => clock.monotonicMs(),
        onError: logError('failed to hand the leadership to another voter'),
      }),
    ],
  }),
} satisfies Feature;
