// Upgrades of the whole cluster. The leader orders them, one machine at a time; agents carry them out (agent/upgrades/).

import { messageOf } from '../../lib/errors.ts';
import type { Feature } from '../../server/feature.ts';
import { UpgradeController } from './controller.ts';
import { upgradeRoutes, upgradeSpec } from './routes.ts';

export const upgradeFeature = {
  spec: upgradeSpec,
  start: ({ peer, dispatcher, clock, log }) => {
    const onError = (error: unknown): void =>
      log({ error: messageOf(error) }, 'failed to advance the upgrade');
    return {
      controllers: [new UpgradeController({ peer, agents: dispatcher.upgradeCalls, clock, onError })],
      routes: upgradeRoutes(dispatcher.upgradeCalls),
    };
  },
} satisfies Feature;
