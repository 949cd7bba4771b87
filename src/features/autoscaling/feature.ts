// Autoscaling: scales services by the load that the dispatcher measures.

import type { Feature, FeatureHost } from '../../server/feature.ts';
import { Autoscaler } from './autoscaler.ts';
import { FleetDemand } from './demand.ts';
import { Sleeper } from './scale-to-zero.ts';

export const autoscalingFeature = {
  start: (host) => ({ controllers: scalingControllers(host) }),
} satisfies Feature;

function scalingControllers(host: FeatureHost): readonly [Autoscaler, Sleeper] {
  const { peer, propose, agents, usage, traffic, clock, logError } = host;
  const demand = new FleetDemand(peer.view);
  const common = {
    view: peer.view,
    propose,
    nowMs: () => clock.monotonicMs(),
    onError: logError('a service could not be scaled'),
  };
  const queueLength = (queue: string): number => {
    const { ready, hidden } = peer.view.queues.counts(queue);
    return ready + hidden;
  };
  const autoscaler = new Autoscaler({
    ...common,
    loadOf: (service, { queue }) => ({
      cpu: usage.averageOf(service, 'cpu'),
      memory: usage.averageOf(service, 'memory'),
      eventLoopLagMs: usage.averageOf(service, 'eventLoopLagMs'),
      requestsPerSecond: traffic.requestsPerSecond(service),
      queueLength: queue === undefined ? undefined : queueLength(queue),
    }),
  });
  const sleeper = new Sleeper({ ...common, queueLength, demand, wallMs: () => clock.wallMs() });
  demand.onUsed((service) => sleeper.onUsed(service));
  agents.onReport('demand', (node, report) => demand.onReport(node, report.demand));
  agents.onSession({ onEnd: (node) => demand.forget(node) });
  return [autoscaler, sleeper];
}
