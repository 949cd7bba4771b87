// Waits until the node's proxy serves the URLs of the services that a replica depends on.

import type { ReplicaStep } from '../replicas/step.ts';
import { untilReached } from './reaching.ts';

export const proxyStep: ReplicaStep = {
  name: 'proxy',
  async run({ replica, refreshUrls, isWanted, waitFor }) {
    if (replica.assigned.urls !== undefined)
      await waitFor('the proxy of its node', untilReached(refreshUrls, isWanted));
  },
};
