// The addresses at which another device can open the dashboard.

import { remoteOrigins, routeOrigins } from '../../src/views/dashboard-origins.ts';
import { hub } from './session.ts';

export interface Origins {
  /** Those that survive the loss of a machine come first. */
  readonly origins: readonly string[];
  /** The origins that have a certificate of their own, instead of a peer's. */
  readonly routed: readonly string[];
}

/** `isRouted`: this page came through a route. */
export async function readOrigins(isRouted: boolean): Promise<Origins> {
  const [routes, certificates] = await Promise.all([
    hub.listAll('routes', { consistency: 'stale' }),
    hub.listAll('certificates', { consistency: 'stale' }),
  ]);
  const routed = [isRouted ? location.origin : [], routeOrigins(routes.items, certificates.items)].flat();
  return {
    origins: remoteOrigins([routed, hub.sharedUrl ?? [], location.origin, hub.clusterPeers].flat()),
    routed,
  };
}
