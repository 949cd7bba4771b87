// The shared address. The leader names its holder; agents add and remove it (agent/address/).

import { messageOf } from '../../lib/errors.ts';
import type { Feature } from '../../server/feature.ts';
import { AddressController } from './controller.ts';
import { addressRoutes, addressSpec } from './routes.ts';

export const addressFeature = {
  spec: addressSpec,
  start: ({ peer, dispatcher, log }) => {
    const controller = new AddressController(peer, dispatcher.address, (error) =>
      log({ error: messageOf(error) }, 'failed to record the holder of the shared address'),
    );
    dispatcher.address.onChange = () => controller.tick();
    return { controllers: [controller], routes: addressRoutes(dispatcher.address) };
  },
} satisfies Feature;
