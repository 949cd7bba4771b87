// Origins: keeps the stored copies of mounted files current (schema.ts).

import type { Feature } from '../../server/feature.ts';
import { OriginController } from './controller.ts';

export const originFeature = {
  start: (host) => ({
    controllers: [new OriginController(host, host.logError('failed to store changed files of a service'))],
  }),
} satisfies Feature;
