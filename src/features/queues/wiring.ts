// Connects the controllers of queues to a peer.

import { messageOf } from '../../lib/errors.ts';
import type { FeatureHost } from '../../server/feature.ts';
import { QueueConsumers } from './job-consumers.ts';
import { QueueTimers } from './timers.ts';

export function queueControllers({ peer, clock, log }: FeatureHost): readonly [QueueTimers, QueueConsumers] {
  const options = {
    view: peer.view,
    propose: peer.proposeAsLeader.bind(peer),
    soon: (callback: () => void) => clock.soon(callback),
    nowMs: () => clock.monotonicMs(),
    onError: (error: unknown) => log({ error: messageOf(error) }, 'a queue controller failed'),
  };
  return [new QueueTimers(options), new QueueConsumers(options)];
}
