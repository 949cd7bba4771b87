// Waits until the machine has the names of services, and the node's proxy serves those that a replica depends on. On a new node,
// the proxy may be starting at the same time.

import { until } from '../../src/lib/until.ts';
import { routedUrl } from '../../src/model/network/service-address.ts';
import { isListening } from '../../src/platform/net/sockets.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import type { ReplicaStep } from '../replicas/step.ts';
import type { ServiceNames } from './names/service-names.ts';

/** After this long the replica starts anyway. The proxy reports what it cannot serve. */
const patienceMs = 15_000;

/**
 * Whether this replica proves that its cluster uses names. Its assignment may arrive before the row that says so. Attempts of
 * older jobs have a level too, but no dependencies.
 */
const expectsNames = ({ workload: { level, run }, urls }: Assigned): boolean =>
  level !== undefined && (run === undefined || urls !== undefined);

export const proxyStep = (
  names: Pick<ServiceNames, 'isEnabled' | 'settled' | 'isRouted'> | undefined,
  knowsNetworksOf: (service: string) => boolean = () => true,
): ReplicaStep => ({
  name: 'proxy',
  async run({ replica, refreshUrls, isWanted, waitFor }) {
    if (replica.assigned.urls !== undefined) {
      await waitFor('the proxy of its node', untilReached(refreshUrls, isWanted));
    }
    const { isShared, service } = replica.assigned;
    if (isShared === true && !knowsNetworksOf(service)) {
      await waitFor(
        'its shared networks',
        untilReady(() => knowsNetworksOf(service), isWanted),
      );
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

/**
 * Resolves when the proxy listens at all `urls`, `isWanted` returns false, or on timeout. `urls` is called again for each
 * attempt.
 */
const untilReached = (urls: () => readonly string[], isWanted: () => boolean): Promise<void> =>
  untilReady(() => areReached(urls()), isWanted);

/** Resolves when `isReady` returns true, `isWanted` returns false, or on timeout. */
export async function untilReady(
  isReady: () => boolean | Promise<boolean>,
  isWanted: () => boolean,
): Promise<void> {
  await until(() => !isWanted() || isReady(), { timeoutMs: patienceMs, everyMs: 20 });
}

async function areReached(urls: readonly string[]): Promise<boolean> {
  const listening = await Promise.all(
    urls.map(async (url) => {
      const { protocol, hostname, port } = new URL(url);
      return protocol === 'udp:' || isListening({ host: hostname, port: Number(port || 80) });
    }),
  );
  return listening.every(Boolean);
}
