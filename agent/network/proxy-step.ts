// Waits until the machine has the names of services, and the node's proxy serves those that a replica depends on.

import { routedUrl } from '../../src/model/network/service-address.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import type { ReplicaStep } from '../replicas/step.ts';
import type { ServiceNames } from './names/service-names.ts';
import { untilReached, untilReady } from './reaching.ts';

/**
 * Whether this replica proves that its cluster uses names. Its assignment may arrive before the row that says so. Attempts of
 * older jobs have a level too, but no dependencies.
 */
const expectsNames = ({ workload: { level, run }, urls }: Assigned): boolean =>
  level !== undefined && (run === undefined || urls !== undefined);

export const proxyStep = (
  names: Pick<ServiceNames, 'isEnabled' | 'settled' | 'isRouted'> | undefined,
): ReplicaStep => ({
  name: 'proxy',
  async run({ replica, refreshUrls, isWanted, waitFor }) {
    if (replica.assigned.urls !== undefined) {
      await waitFor('the proxy of its node', untilReached(refreshUrls, isWanted));
    }
    if (names === undefined) return;
    if (expectsNames(replica.assigned)) {
      await waitFor(
        'the names of services',
        untilReady(() => names.isEnabled, isWanted),
      );
    }
    await waitFor('the names of services', names.settled);
    if (replica.assigned.urls === undefined || names.isRouted !== true) return;
    // The proxy opens these addresses only once the machine has them.
    await waitFor(
      'the proxy of its node',
      untilReached(() => refreshUrls().map(routedUrl), isWanted),
    );
  },
});
