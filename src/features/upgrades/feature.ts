// Upgrades of the whole cluster. The leader orders them, one machine at a time; agents carry them out (agent/upgrades/).

import type { Feature } from '../../server/feature.ts';
import { UpgradeController } from './controller.ts';
import { upgradeRoutes, upgradeSpec } from './routes.ts';

export const upgradeFeature = {
  spec: upgradeSpec,
  start: ({ peer, agents, clock, logError }) => {
    const onError = logError('failed to advance the upgrade');
    return {
      controllers: [new UpgradeController({ peer, agents, clock, onError })],
      routes: upgradeRoutes(agents),
    };
  },
} satisfies Feature;
