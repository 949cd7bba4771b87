// The controllers that scale services, connected to the figures that the gateway and the state have.

import { systemClock } from '../../lib/clock.ts';
import { messageOf } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import type { Dispatcher } from '../../server/dispatcher/dispatcher.ts';
import type { Peer } from '../../server/peer/peer.ts';
import { Autoscaler } from './autoscaler.ts';
import { Sleeper } from './scale-to-zero.ts';

export function createScalers(
  peer: Peer,
  { usage, traffic, demand }: Dispatcher,
  log: Log,
): readonly [Autoscaler, Sleeper] {
  const common = {
    view: peer.view,
    propose: peer.proposeAsLeader.bind(peer),
    nowMs: () => systemClock.monotonicMs(),
    onError: (error: unknown) => log({ error: messageOf(error) }, 'a service could not be scaled'),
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
  const sleeper = new Sleeper({ ...common, queueLength, demandOf: (service) => demand.of(service) });
  demand.onUsed((service) => sleeper.onUsed(service));
  return [autoscaler, sleeper];
}
