// The ports that a proxy keeps for routes. It gives up one that no route needs if a service publishes it, or if a user's own proxy
// on a shared network may want it back. It never has one that its machine keeps for an app.

import { isKept, type KeptPort } from '../model/network/port-places.ts';
import type { NetworkTable } from './table.ts';

interface RoutePorts {
  readonly http: number;
  readonly https: number;
}

export const routePortsOf = (
  table: NetworkTable,
  ports: RoutePorts,
  kept: readonly KeptPort[],
): Partial<RoutePorts> =>
  Object.fromEntries(
    Object.entries(wantedPorts(table, ports)).filter(([, port]) => !isKept(kept, { protocol: 'tcp', port })),
  );

function wantedPorts(table: NetworkTable, { http, https }: RoutePorts): Partial<RoutePorts> {
  const routes = table.entries('route');
  if (routes.some(([, { tls }]) => tls !== 'off')) return { http, https };
  if (routes.length === 0 && table.get('networks', 'all') !== undefined) return {};
  const published = table.entries('service').flatMap(([, { ports }]) => ports);
  const isFree = (port: number): boolean =>
    !published.some(({ protocol, publish, only }) => protocol === 'tcp' && (publish ?? only?.port) === port);
  return { ...((routes.length > 0 || isFree(http)) && { http }), ...(isFree(https) && { https }) };
}
