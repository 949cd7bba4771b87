// The shared address, and the kept addresses of nodes. The leader names their holders; agents add and remove them (agent/address/).

import type { Feature } from '../../server/feature.ts';
import { AddressController } from './controller.ts';
import { KeptController } from './kept-controller.ts';
import { AddressReports } from './reports.ts';
import { addressRoutes, addressSpec } from './routes.ts';

export const addressFeature = {
  spec: addressSpec,
  start: ({ peer, agents, clock, logError }) => {
    const reports = new AddressReports(agents, clock);
    const onError = logError('failed to record the holder of the shared address');
    const controller = new AddressController(peer, reports, onError);
    agents.onReport('address', () => controller.tick());
    const kept = new KeptController(peer, reports, logError('failed to record the kept addresses'));
    agents.onReport('address.kept', () => kept.onReport());
    return { controllers: [controller, kept], routes: addressRoutes(reports) };
  },
} satisfies Feature;
