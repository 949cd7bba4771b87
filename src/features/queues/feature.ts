// Queues: durable messages for services and jobs.

import type { Feature, FeatureHost } from '../../server/feature.ts';
import type { Metric, Reading } from '../../server/telemetry/registry.ts';
import { QueueConsumers } from './job-consumers.ts';
import { queueRoutes } from './routes.ts';
import { queueSpec } from './spec.ts';
import { QueueTimers } from './timers.ts';

export const queueFeature = {
  spec: queueSpec,
  start: (host) => ({
    controllers: queueControllers(host),
    routes: queueRoutes(host.peer, host.clock),
    metrics: queueMetrics(host),
  }),
} satisfies Feature;

function queueControllers(host: FeatureHost): readonly [QueueTimers, QueueConsumers] {
  const { peer, propose, clock, logError } = host;
  const options = {
    view: peer.view,
    propose,
    soon: (callback: () => void) => clock.soon(callback),
    nowMs: () => clock.monotonicMs(),
    onError: logError('a queue controller failed'),
  };
  return [new QueueTimers(options), new QueueConsumers(options)];
}

function queueMetrics({ peer: { view } }: FeatureHost): readonly Metric[] {
  const read = (): Reading =>
    view.queues.names().flatMap((queue) =>
      Object.entries(view.queues.counts(queue)).map(([state, value]) => ({
        labels: { queue, state },
        value,
      })),
    );
  return [
    {
      name: 'queue_messages',
      help: 'Messages in each queue that has any.',
      kind: 'gauge',
      read,
      labels: ['queue', 'state'],
    },
  ];
}
