// Rebalances that the leader carries out, so that they need no open UI (schema.ts).

import type { Feature } from '../../server/feature.ts';
import { RebalanceController } from './controller.ts';
import { rebalanceRoutes, rebalanceSpec } from './routes.ts';

export const rebalanceFeature = {
  spec: rebalanceSpec,
  start: ({ peer, propose, logError }) => ({
    controllers: [
      new RebalanceController({
        view: peer.view,
        propose,
        onError: logError('failed to continue the rebalance'),
      }),
    ],
    routes: rebalanceRoutes,
  }),
} satisfies Feature;
