// Composes the routes of queues. Producers and consumers share one batcher, and so their log entries.

import type { Clock } from '../../lib/clock.ts';
import type { Handler } from '../../server/api/handle.ts';
import type { ControlPlane } from '../../server/peer/control-plane.ts';
import { Batcher } from './batcher.ts';
import { consumerRoutes } from './consuming.ts';
import { LongPolls } from './long-polls.ts';
import { operatorRoutes } from './managing.ts';
import { producerRoutes } from './producing.ts';

export function queueRoutes(controlPlane: ControlPlane, clock: Clock): readonly Handler[] {
  const batcher = new Batcher(controlPlane, clock);
  const polls = new LongPolls(controlPlane, controlPlane.view, batcher, clock);
  return [...operatorRoutes, ...producerRoutes(batcher), ...consumerRoutes(batcher, polls)];
}
