// Rehearsals: tests of a failover that leave the live app alone (schema.ts).

import { randomId } from '../../lib/hash.ts';
import { secretDelivery } from '../../server/dispatcher/secrets.ts';
import type { Feature } from '../../server/feature.ts';
import { volumeFeedOf } from '../volumes/feed.ts';
import { RehearsalController } from './controller.ts';
import { rehearsalRoutes, rehearsalSpec } from './routes.ts';

export const rehearsalFeature = {
  spec: rehearsalSpec,
  start: (host) => {
    const { peer, agents, deliver, propose, clock, usage, logError } = host;
    const controller = new RehearsalController({
      view: peer.view,
      states: volumeFeedOf(host).states,
      memory: usage.memory,
      agents,
      withSecrets: secretDelivery(deliver),
      propose,
      clock,
      newId: randomId,
      onError: logError('failed to rehearse an app'),
    });
    return { controllers: [controller], routes: rehearsalRoutes };
  },
} satisfies Feature;
