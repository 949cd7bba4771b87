// Updates: the leader notices new images, has them tried on a copy of the data, and applies them with a way back (agent/updates/).

import { randomId } from '../../lib/hash.ts';
import { secretDelivery } from '../../server/dispatcher/secrets.ts';
import type { Feature } from '../../server/feature.ts';
import { volumeFeedOf } from '../volumes/feed.ts';
import { RegistryChecks } from './checks.ts';
import { UpdateController } from './controller.ts';
import { RequestedChecks } from './requested-checks.ts';
import { updateRoutes, updateSpec } from './routes.ts';
import { UpdateWatch } from './watch.ts';

export const updateFeature = {
  spec: updateSpec,
  start: (host) => {
    const { peer, agents, deliver, propose, clock, random, logError } = host;
    const { states } = volumeFeedOf(host);
    const withSecrets = secretDelivery(deliver);
    const onError = logError('failed to check for an update, or to continue one');
    const parts = { view: peer.view, states, agents, withSecrets, propose, clock, newId: randomId, onError };
    const checks = new RegistryChecks(parts);
    return {
      controllers: [new UpdateController(parts), new UpdateWatch({ ...parts, checks, random })],
      routes: updateRoutes(checks, states, new RequestedChecks(clock, randomId)),
    };
  },
} satisfies Feature;
