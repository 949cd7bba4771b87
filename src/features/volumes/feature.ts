// Volumes: directories that orion owns. The dispatcher talks to their agents (src/server/dispatcher/volumes.ts).

import { messageOf } from '../../lib/errors.ts';
import { deleteRoute } from '../../server/api/resources/deleting.ts';
import { deletion } from '../../server/api/spec/object-writes.ts';
import { VolumeController } from '../../server/control/volumes/controller.ts';
import { OperationController } from '../../server/control/volumes/operation-controller.ts';
import type { Feature } from '../../server/feature.ts';
import { failoverRoutes, failoverSpec } from './failover-routes.ts';
import { historyRoutes } from './history-routes.ts';
import { historySpec } from './history-spec.ts';
import { volumeMetrics } from './metrics.ts';
import { moveRoute, moveSpec } from './operation-routes.ts';
import { verifyRoute, verifySpec } from './verify-route.ts';

export const volumeFeature = {
  routes: {
    spec: [
      moveSpec,
      verifySpec,
      ...historySpec,
      ...failoverSpec,
      deletion('Volume', {
        summary: 'Delete a volume and its data',
        description:
          'Refused while a service or job mounts it. Each agent removes its data and copies as soon as it is connected.',
      }),
    ],
    serve: (app, context, clock) => {
      deleteRoute(app, context, 'Volume', 'volume.delete');
      moveRoute(app, context);
      verifyRoute(app, context);
      historyRoutes(app, context, clock);
      failoverRoutes(app, context);
    },
  },
  start: ({ peer, dispatcher, clock, log }) => {
    const facts = { view: peer.view, states: dispatcher.volumes.states };
    const common = {
      ...facts,
      propose: peer.proposeAsLeader.bind(peer),
      nowMs: () => clock.monotonicMs(),
      onError: (error: unknown) => log({ error: messageOf(error) }, 'failed to update a volume'),
    };
    return {
      controllers: [
        new VolumeController({ ...common, spareBytesOf: (node) => dispatcher.usage.spareBytesOf(node) }),
        new OperationController(common),
      ],
      metrics: volumeMetrics(facts, () => peer.controlTerm() !== undefined),
    };
  },
} satisfies Feature;
