// Finds the address at which a browser opens the dashboard.

import type { OrionClient } from '../../client/index.ts';
import { addressOfUrl } from '../../lib/address.ts';
import { isOrionError } from '../../lib/errors.ts';
import { isListening } from '../../platform/net/sockets.ts';
import { routeOrigins } from '../../views/dashboard-origins.ts';

const connectMs = 1_500;

/** The origins that survive the loss of a machine, and that this one reaches: routes with `dashboard: true`, then the shared address. */
export async function lastingOrigins(client: OrionClient): Promise<readonly string[]> {
  const origins = [await readRouteOrigins(client), client.sharedUrl ?? []].flat();
  const reachable = await Promise.all(
    origins.map((origin) => isListening(addressOfUrl(origin), { signal: AbortSignal.timeout(connectMs) })),
  );
  return origins.filter((_, at) => reachable[at]);
}

/** The reads are stale, so that they work without a quorum. */
async function readRouteOrigins(client: OrionClient): Promise<readonly string[]> {
  try {
    const routes = await client.listAll('routes', {
      consistency: 'stale',
      fieldSelector: 'spec.dashboard=true',
    });
    if (routes.items.length === 0) return [];
    const certificates = await client.listAll('certificates', { consistency: 'stale' });
    return routeOrigins(routes.items, certificates.items);
  } catch (error) {
    if (isOrionError(error)) return []; // The link then uses a peer's own address.
    throw error;
  }
}
