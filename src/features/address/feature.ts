// The shared address. The leader names its holder; agents add and remove it (agent/address/).

import type { Feature } from '../../server/feature.ts';
import { AddressController } from './controller.ts';
import { AddressReports } from './reports.ts';
import { addressRoutes, addressSpec } from './routes.ts';

export const addressFeature = {
  spec: addressSpec,
  start: ({ peer, agents, clock, logError }) => {
    const reports = new AddressReports(agents, clock);
    const onError = logError('failed to record the holder of the shared address');
    const controller = new AddressController(peer, reports, onError);
    agents.onReport('address', () => controller.tick());
    return { controllers: [controller], routes: addressRoutes(reports) };
  },
} satisfies Feature;
