// Chooses the origin at which `orion ui` opens the dashboard: one that survives the loss of a machine, if this machine reaches one.

import type { OrionClient } from '../../../client/index.ts';
import { addressOfUrl } from '../../../lib/address.ts';
import { isOrionError } from '../../../lib/errors.ts';
import { isListening } from '../../../platform/net/sockets.ts';

const connectMs = 1_500;

/** A route with `dashboard: true`, else the shared address, else the peer in use. */
export async function dashboardOrigin(client: OrionClient): Promise<string> {
  const origins = [await routeOrigins(client), client.sharedUrl ?? []].flat();
  const reachable = await Promise.all(
    origins.map((origin) => isListening(addressOfUrl(origin), { signal: AbortSignal.timeout(connectMs) })),
  );
  return origins[reachable.indexOf(true)] ?? client.peers[0] ?? '';
}

/** Returns the origins whose host has a certificate. The reads are stale, so that they work without a quorum. */
async function routeOrigins(client: OrionClient): Promise<readonly string[]> {
  try {
    const routes = await client.listAll('routes', {
      consistency: 'stale',
      fieldSelector: 'spec.dashboard=true',
    });
    const hosts = routes.items.flatMap(({ spec }) => spec.host ?? []).filter((host) => !host.includes('*'));
    if (hosts.length === 0) return [];
    const { items } = await client.listAll('certificates', { consistency: 'stale' });
    const certified = new Set(
      items.flatMap(({ spec, status }) => (status.chain === undefined ? [] : spec.hosts)),
    );
    return hosts
      .filter((host) => certified.has(host) || certified.has(host.replace(/^[^.]+/, '*')))
      .map((host) => `https://${host}`);
  } catch (error) {
    if (isOrionError(error)) return []; // Peers of earlier releases lack the field.
    throw error;
  }
}
